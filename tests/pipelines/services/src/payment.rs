//! A simulated payment provider. As in the test mode of a real one, the card decides what happens.

use crate::order::Order;

#[derive(Debug, thiserror::Error)]
pub(crate) enum PaymentError {
    /// Another attempt may succeed.
    #[error("the payment provider is unavailable")]
    Unavailable,
    #[error("the card was declined")]
    Declined,
}

/// Charges an order. No transaction can undo that, so pass `order.id` to a real provider as its idempotency key.
pub(crate) async fn charge(order: &Order, attempt: u32) -> Result<(), PaymentError> {
    match order.card.as_str() {
        "declined" => Err(PaymentError::Declined),
        "unavailable" => Err(PaymentError::Unavailable),
        "flaky" if attempt < 3 => Err(PaymentError::Unavailable),
        _ => Ok(()),
    }
}
