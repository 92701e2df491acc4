//! Mistakes that the simulator switches on, one at a time, to see whether it notices them.
//!
//! Only a build for tests has the feature `planted`: elsewhere [`planted!`] is `false`.

highwater_protocol::plantable! {
    VerificationSkipped: "a batch begins a transaction that its coordinator has not verified",
    LateVerificationCounts: "the coordinator's verification counts although the transaction has ended here",
    MarkerLeavesQueue: "batches of a transaction that has ended keep waiting for the coordinator's verification",
    RepeatedMarkerCounts: "a marker that comes again ends the next transaction",
    OpenTransactionsIgnored: "the last stable offset is the end of the log, whatever is open",
    MarkersNotSentAgain: "a new coordinator sends no markers for what was decided before",
    AbortedOffsetsCount: "an abort marker puts the offsets of its transaction in force",
    PendingOffsetsWin: "the offsets of a transaction replace younger ones when it ends",
    PendingOffsetsUnseen: "a group that asks for stable offsets gets old ones while a transaction is about to replace them",
    SnapshotWithoutTransactions: "a snapshot leaves out open transactions",
    EmptyMarkerSkipped: "a partition without records of a transaction confirms its marker and does not write it",
    RepeatedMarkerRejected: "a partition does not confirm a marker that it has already",
    CoordinatorEpochDecides: "a partition ignores a marker if it has seen a higher epoch of a coordinator",
    EndKeepsEpoch: "a producer of the newer protocol keeps its epoch for the next transaction",
    TimeoutKeepsEpoch: "a transaction that times out is aborted without a new epoch",
    TimeoutFollowsClock: "a new coordinator whose clock is behind waits longer than a transaction's timeout",
    LastNotWritten: "the coordinator's record lacks the producer that a repeated request names",
    NextNotWritten: "the coordinator's record lacks the producer id that takes over when the epochs are used up",
    LastEpochGivenOut: "InitProducerId keeps a producer id whose epochs are used up",
    FenceBumpsOnce: "a new instance gets the epoch with which the old one's transaction was aborted",
    InitRepeatsEnd: "InitProducerId answers with the epoch that an EndTxn has given out",
    TopicsMatchedByName: "a transaction's list takes a new topic for the deleted one of the same name",
    TransactionAcknowledgedEarly: "a transactional batch with acks=1 is acknowledged before it is committed",
    TransactionsBeforeUpgrade: "transactions are allowed before every node supports them",
    OldConnectionCounts: "a request of the older protocol counts on a connection that its client has left",
    HangingNotCheckedAgain: "a transaction is aborted as hanging although it began after the coordinators were asked",
    OpenProducerExpires: "a partition forgets an idle producer with an open transaction",
}
