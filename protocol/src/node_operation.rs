//! The operations of AlterNodes, a request that only Highwater has.

/// What AlterNodes asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeOperation {
    /// Let a node join.
    Add = 1,
    /// Move all leaderships off a node.
    Drain = 2,
    /// End the maintenance or the removal of a node.
    Undrain = 3,
    /// Move everything off a node, and remove it.
    Remove = 4,
    /// Spread replicas and leaders over all nodes.
    Balance = 5,
    /// Cancel planned moves and removals.
    Cancel = 6,
    /// Let partitions continue with their replicas on a node alone.
    Recover = 7,
    /// Let partitions start again on a node, without records.
    RecoverEmpty = 8,
    /// Replace replicas on a node whose committed entries differ from their leaders'.
    ReplaceConflicting = 9,
    /// Let partitions start again on a node, with the records that the bucket has.
    RecoverFromBucket = 10,
}

impl NodeOperation {
    /// Returns the operation's number in a request.
    pub fn number(self) -> i8 {
        self as i8
    }

    /// Finds an operation by its number.
    pub fn from_number(number: i8) -> Option<Self> {
        let all = [
            Self::Add,
            Self::Drain,
            Self::Undrain,
            Self::Remove,
            Self::Balance,
            Self::Cancel,
            Self::Recover,
            Self::RecoverEmpty,
            Self::ReplaceConflicting,
            Self::RecoverFromBucket,
        ];
        all.into_iter().find(|operation| operation.number() == number)
    }
}
