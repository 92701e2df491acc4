//! Replies in the type that their request declares.

use std::any::type_name;
use std::future::Future;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use highwater_core::typed_request::FromReply;

use crate::error::ReplicaError;
use crate::replica::replies::Reply;

/// A future reply of the type `T`, from a machine whose enum of all replies is `Any`. Dropping it does not cancel the
/// request.
pub struct TypedReply<Any, T> {
    reply: Reply<Any>,
    declared: PhantomData<fn() -> T>,
}

impl<Any, T> TypedReply<Any, T> {
    pub(crate) fn new(reply: Reply<Any>) -> Self {
        Self { reply, declared: PhantomData }
    }
}

impl<Any, T: FromReply<Any>> TypedReply<Any, T> {
    /// Returns the reply if it has arrived.
    pub(crate) fn try_take(&mut self) -> Option<Result<T, ReplicaError>> {
        self.reply.try_take().map(|reply| reply.and_then(narrow_reply))
    }
}

impl<Any, T: FromReply<Any>> Future for TypedReply<Any, T> {
    type Output = Result<T, ReplicaError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.reply).poll(context).map(|reply| reply.and_then(narrow_reply))
    }
}

/// Converts a machine's reply to the type that its request declares. A reply may come from another node, so one of the
/// wrong type is no reason to panic: it counts as lost.
pub fn narrow_reply<Any, T: FromReply<Any>>(reply: Any) -> Result<T, ReplicaError> {
    T::from_reply(reply).ok_or_else(|| wrong_reply(type_name::<T>()))
}

fn wrong_reply(expected: &str) -> ReplicaError {
    tracing::error!(expected, "a request got a reply of another type; report this as a bug");
    ReplicaError::Closing
}
