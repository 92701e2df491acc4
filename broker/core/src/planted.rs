//! The planted bugs of the machines. The simulator switches them on, one at a time, to prove that it notices them.
//!
//! Only test builds have the feature `planted`. In all others, `planted!` is `false`.

highwater_protocol::plantable! {
    VerificationSkipped: "a batch begins a transaction that its coordinator has not verified",
    LateVerificationCounts: "a verification counts although its transaction has ended in this partition",
    MarkerLeavesQueue: "a marker does not reject the batches that wait for the verification of its transaction",
    RepeatedMarkerCounts: "a repeated marker ends the next transaction",
    OpenTransactionsIgnored: "the last stable offset ignores open transactions",
    MarkersNotSentAgain: "a new coordinator sends no markers for the decisions of its predecessor",
    AbortedOffsetsCount: "an abort marker commits the offsets of its transaction",
    PendingOffsetsWin: "the offsets of a transaction replace younger ones when it ends",
    PendingOffsetsUnseen: "a consumer that asks for stable offsets gets old ones while newer ones are pending",
    SnapshotWithoutTransactions: "a snapshot leaves out open transactions",
    EmptyMarkerSkipped: "a partition without records of a transaction confirms its marker without writing it",
    RepeatedMarkerRejected: "a partition does not confirm a repeated marker",
    CoordinatorEpochDecides: "a partition ignores a marker if it has seen a higher coordinator epoch",
    EndKeepsEpoch: "a producer of the newer protocol keeps its epoch for the next transaction",
    TimeoutKeepsEpoch: "a transaction that times out is aborted without a new epoch",
    TimeoutFollowsClock: "a new coordinator whose clock is behind waits longer than a transaction's timeout",
    LastNotWritten: "the coordinator's record lacks the producer that a repeated request names",
    NextNotWritten: "the coordinator's record lacks the producer id that takes over when the epochs are used up",
    LastEpochGivenOut: "InitProducerId keeps a producer id whose epochs are used up",
    FenceBumpsOnce: "a new instance gets the epoch with which the old one's transaction was aborted",
    InitRepeatsEnd: "InitProducerId returns the epoch that an EndTxn has already returned",
    TopicsMatchedByName: "a coordinator confuses a new topic with the deleted one of the same name",
    TransactionAcknowledgedEarly: "a transactional batch with acks=1 is acknowledged before it is committed",
    TransactionsBeforeUpgrade: "transactions are allowed before every node supports them",
    OldConnectionCounts: "a request of the older protocol counts although its client has opened a newer connection",
    HangingNotCheckedAgain: "a transaction is aborted as hanging although it began after the coordinators were asked",
    OpenProducerExpires: "a partition forgets an idle producer with an open transaction",
}
