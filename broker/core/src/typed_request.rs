//! Requests that know the type of their reply.
//!
//! A replica queues the requests and replies of its machine, so each machine has one enum of all its requests, and one
//! of all its replies. A caller that used these enums would have to handle replies that its request never gets.
//!
//! So a machine declares its requests with `declare_requests!`. One declaration gives both the variant of the enum and
//! a struct with the same name and fields, which implements [`TypedRequest`]. Callers send the struct, and get the
//! declared reply. The machine, its tests and the simulator work with the enums.
//!
//! Invariant: a machine answers a request only with replies that [`FromReply`] turns into the declared type.

use std::marker::PhantomData;

/// The enum of all requests to a machine.
pub trait AnyRequest: Send + 'static {
    /// The enum of all replies of that machine.
    type Reply;
}

/// One of the requests in the enum `Any`, with the type of its reply.
pub trait TypedRequest<Any: AnyRequest>: Sized + Send + 'static {
    /// What the machine answers to this request.
    type Reply: FromReply<Any::Reply> + Send + 'static;

    /// Returns the request as the machine takes it.
    fn into_any(self) -> Any;

    /// Keeps only the type of the reply, so that one variable can hold different requests with the same reply.
    fn erase(self) -> ErasedRequest<Any, Self::Reply> {
        ErasedRequest { any: self.into_any(), reply: PhantomData }
    }
}

/// The type of some replies in `Any`, the enum of all replies of a machine.
pub trait FromReply<Any>: Sized {
    /// Returns the content of a reply, or `None` if the reply has another type.
    fn from_reply(reply: Any) -> Option<Self>;
}

/// Any request in the enum `Any` whose reply has the type `T`.
pub struct ErasedRequest<Any, T> {
    pub(crate) any: Any,
    reply: PhantomData<fn() -> T>,
}

impl<Any, T> ErasedRequest<Any, T> {
    /// Returns the request as the machine takes it.
    pub fn as_any(&self) -> &Any {
        &self.any
    }
}

impl<Any: AnyRequest, T: FromReply<Any::Reply> + Send + 'static> TypedRequest<Any> for ErasedRequest<Any, T> {
    type Reply = T;

    fn into_any(self) -> Any {
        self.any
    }
}

/// Declares the enum of a machine's requests, and a struct for each of them that implements [`TypedRequest`].
///
/// A request is written like a variant, followed by the type of its reply. The values of a tuple have names:
///
/// ```text
/// pub enum Request -> Reply {
///     List -> Vec<Group>,
///     Describe(id: String) -> Group,
///     Rename { old: String, new: String, } -> ErrorCode,
/// }
/// ```
macro_rules! declare_requests {
    (@struct $(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        pub struct $name;
    };
    (@struct $(#[$doc:meta])* $name:ident ($($value_type:ty),*)) => {
        $(#[$doc])*
        pub struct $name($(pub $value_type),*);
    };
    (@struct $(#[$doc:meta])* $name:ident { $($(#[$field_doc:meta])* $field:ident: $field_type:ty,)* }) => {
        $(#[$doc])*
        pub struct $name { $($(#[$field_doc])* pub $field: $field_type,)* }
    };
    (
        $(#[$attribute:meta])*
        pub enum $any:ident -> $any_reply:ty {$(
            $(#[$doc:meta])*
            $name:ident
            $(($($value:ident: $value_type:ty),*))?
            $({ $($(#[$field_doc:meta])* $field:ident: $field_type:ty,)* })?
            -> $reply:ty,
        )*}
    ) => {
        $(#[$attribute])*
        pub enum $any {$(
            $(#[$doc])*
            $name $(($($value_type),*))? $({ $($(#[$field_doc])* $field: $field_type,)* })?,
        )*}

        impl $crate::typed_request::AnyRequest for $any {
            type Reply = $any_reply;
        }

        $(
            declare_requests! {
                @struct $(#[$doc])*
                $name $(($($value_type),*))? $({ $($(#[$field_doc])* $field: $field_type,)* })?
            }

            impl $crate::typed_request::TypedRequest<$any> for $name {
                type Reply = $reply;

                fn into_any(self) -> $any {
                    let Self $(($($value),*))? $({ $($field),* })? = self;
                    $any::$name $(($($value),*))? $({ $($field),* })?
                }
            }
        )*
    };
}
pub(crate) use declare_requests;

/// Declares the enum of a machine's replies, and implements [`FromReply`] for the value of each tuple variant.
macro_rules! declare_replies {
    (
        $(#[$attribute:meta])*
        pub enum $any:ident {$(
            $(#[$doc:meta])*
            $name:ident $(($value_type:ty))? $({ $($fields:tt)* })?,
        )*}
    ) => {
        $(#[$attribute])*
        pub enum $any {$(
            $(#[$doc])*
            $name $(($value_type))? $({ $($fields)* })?,
        )*}

        $($(
            impl $crate::typed_request::FromReply<$any> for $value_type {
                fn from_reply(reply: $any) -> Option<Self> {
                    let $any::$name(value) = reply else { return None };
                    Some(value)
                }
            }
        )?)*
    };
}
pub(crate) use declare_replies;
