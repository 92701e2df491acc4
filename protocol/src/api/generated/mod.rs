// Written by `cargo run -p highwater-codegen` from protocol/specs. Do not edit.

/// The API keys that this crate supports.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(i16)]
#[expect(missing_docs, reason = "the names are Kafka's")]
pub enum ApiKey {
    Produce = 0,
    Fetch = 1,
    ListOffsets = 2,
    Metadata = 3,
    OffsetCommit = 8,
    OffsetFetch = 9,
    FindCoordinator = 10,
    JoinGroup = 11,
    Heartbeat = 12,
    LeaveGroup = 13,
    SyncGroup = 14,
    DescribeGroups = 15,
    ListGroups = 16,
    SaslHandshake = 17,
    ApiVersions = 18,
    CreateTopics = 19,
    DeleteTopics = 20,
    DeleteRecords = 21,
    InitProducerId = 22,
    OffsetForLeaderEpoch = 23,
    AddPartitionsToTxn = 24,
    AddOffsetsToTxn = 25,
    EndTxn = 26,
    WriteTxnMarkers = 27,
    TxnOffsetCommit = 28,
    DescribeAcls = 29,
    CreateAcls = 30,
    DeleteAcls = 31,
    DescribeConfigs = 32,
    AlterConfigs = 33,
    AlterReplicaLogDirs = 34,
    DescribeLogDirs = 35,
    SaslAuthenticate = 36,
    CreatePartitions = 37,
    DeleteGroups = 42,
    ElectLeaders = 43,
    IncrementalAlterConfigs = 44,
    AlterPartitionReassignments = 45,
    ListPartitionReassignments = 46,
    OffsetDelete = 47,
    DescribeClientQuotas = 48,
    AlterClientQuotas = 49,
    DescribeUserScramCredentials = 50,
    AlterUserScramCredentials = 51,
    DescribeQuorum = 55,
    UpdateFeatures = 57,
    DescribeCluster = 60,
    DescribeProducers = 61,
    UnregisterBroker = 64,
    DescribeTransactions = 65,
    ListTransactions = 66,
    ConsumerGroupHeartbeat = 68,
    ConsumerGroupDescribe = 69,
    ListConfigResources = 74,
    DescribeTopicPartitions = 75,
    ShareGroupHeartbeat = 76,
    ShareGroupDescribe = 77,
    ShareFetch = 78,
    ShareAcknowledge = 79,
    DescribeShareGroupOffsets = 90,
    AlterShareGroupOffsets = 91,
    DeleteShareGroupOffsets = 92,
    DescribeNodes = 32000,
    AlterNodes = 32001,
    DescribeEvents = 32002,
    DescribeLags = 32003,
    ReceiveRecords = 32004,
    SettleRecords = 32005,
    AlterSubscriptions = 32006,
    DescribeSubscriptions = 32007,
    DescribeRemoteStorage = 32008,
    RestoreBackup = 32009,
    ImportUsers = 32010,
    AlterMirrors = 32011,
    DescribeMirrors = 32012,
    AlterLimits = 32013,
    DescribeLimits = 32014,
    AlterUserGroups = 32015,
    DescribeUserGroups = 32016,
    DescribeIdentity = 32017,
    EndSessions = 32018,
    DescribeSizes = 32019,
    DescribeLoad = 32020,
    DescribeFailedRecords = 32021,
    DescribeActivity = 32022,
    DescribeRebalances = 32023,
    RotatePassword = 32024,
}

impl ApiKey {
    /// All API keys, ordered by number.
    pub const ALL: &'static [Self] = &[
        Self::Produce,
        Self::Fetch,
        Self::ListOffsets,
        Self::Metadata,
        Self::OffsetCommit,
        Self::OffsetFetch,
        Self::FindCoordinator,
        Self::JoinGroup,
        Self::Heartbeat,
        Self::LeaveGroup,
        Self::SyncGroup,
        Self::DescribeGroups,
        Self::ListGroups,
        Self::SaslHandshake,
        Self::ApiVersions,
        Self::CreateTopics,
        Self::DeleteTopics,
        Self::DeleteRecords,
        Self::InitProducerId,
        Self::OffsetForLeaderEpoch,
        Self::AddPartitionsToTxn,
        Self::AddOffsetsToTxn,
        Self::EndTxn,
        Self::WriteTxnMarkers,
        Self::TxnOffsetCommit,
        Self::DescribeAcls,
        Self::CreateAcls,
        Self::DeleteAcls,
        Self::DescribeConfigs,
        Self::AlterConfigs,
        Self::AlterReplicaLogDirs,
        Self::DescribeLogDirs,
        Self::SaslAuthenticate,
        Self::CreatePartitions,
        Self::DeleteGroups,
        Self::ElectLeaders,
        Self::IncrementalAlterConfigs,
        Self::AlterPartitionReassignments,
        Self::ListPartitionReassignments,
        Self::OffsetDelete,
        Self::DescribeClientQuotas,
        Self::AlterClientQuotas,
        Self::DescribeUserScramCredentials,
        Self::AlterUserScramCredentials,
        Self::DescribeQuorum,
        Self::UpdateFeatures,
        Self::DescribeCluster,
        Self::DescribeProducers,
        Self::UnregisterBroker,
        Self::DescribeTransactions,
        Self::ListTransactions,
        Self::ConsumerGroupHeartbeat,
        Self::ConsumerGroupDescribe,
        Self::ListConfigResources,
        Self::DescribeTopicPartitions,
        Self::ShareGroupHeartbeat,
        Self::ShareGroupDescribe,
        Self::ShareFetch,
        Self::ShareAcknowledge,
        Self::DescribeShareGroupOffsets,
        Self::AlterShareGroupOffsets,
        Self::DeleteShareGroupOffsets,
        Self::DescribeNodes,
        Self::AlterNodes,
        Self::DescribeEvents,
        Self::DescribeLags,
        Self::ReceiveRecords,
        Self::SettleRecords,
        Self::AlterSubscriptions,
        Self::DescribeSubscriptions,
        Self::DescribeRemoteStorage,
        Self::RestoreBackup,
        Self::ImportUsers,
        Self::AlterMirrors,
        Self::DescribeMirrors,
        Self::AlterLimits,
        Self::DescribeLimits,
        Self::AlterUserGroups,
        Self::DescribeUserGroups,
        Self::DescribeIdentity,
        Self::EndSessions,
        Self::DescribeSizes,
        Self::DescribeLoad,
        Self::DescribeFailedRecords,
        Self::DescribeActivity,
        Self::DescribeRebalances,
        Self::RotatePassword,
    ];

    /// Returns the API key with this number.
    pub fn from_number(number: i16) -> Option<Self> {
        match number {
            0 => Some(Self::Produce),
            1 => Some(Self::Fetch),
            2 => Some(Self::ListOffsets),
            3 => Some(Self::Metadata),
            8 => Some(Self::OffsetCommit),
            9 => Some(Self::OffsetFetch),
            10 => Some(Self::FindCoordinator),
            11 => Some(Self::JoinGroup),
            12 => Some(Self::Heartbeat),
            13 => Some(Self::LeaveGroup),
            14 => Some(Self::SyncGroup),
            15 => Some(Self::DescribeGroups),
            16 => Some(Self::ListGroups),
            17 => Some(Self::SaslHandshake),
            18 => Some(Self::ApiVersions),
            19 => Some(Self::CreateTopics),
            20 => Some(Self::DeleteTopics),
            21 => Some(Self::DeleteRecords),
            22 => Some(Self::InitProducerId),
            23 => Some(Self::OffsetForLeaderEpoch),
            24 => Some(Self::AddPartitionsToTxn),
            25 => Some(Self::AddOffsetsToTxn),
            26 => Some(Self::EndTxn),
            27 => Some(Self::WriteTxnMarkers),
            28 => Some(Self::TxnOffsetCommit),
            29 => Some(Self::DescribeAcls),
            30 => Some(Self::CreateAcls),
            31 => Some(Self::DeleteAcls),
            32 => Some(Self::DescribeConfigs),
            33 => Some(Self::AlterConfigs),
            34 => Some(Self::AlterReplicaLogDirs),
            35 => Some(Self::DescribeLogDirs),
            36 => Some(Self::SaslAuthenticate),
            37 => Some(Self::CreatePartitions),
            42 => Some(Self::DeleteGroups),
            43 => Some(Self::ElectLeaders),
            44 => Some(Self::IncrementalAlterConfigs),
            45 => Some(Self::AlterPartitionReassignments),
            46 => Some(Self::ListPartitionReassignments),
            47 => Some(Self::OffsetDelete),
            48 => Some(Self::DescribeClientQuotas),
            49 => Some(Self::AlterClientQuotas),
            50 => Some(Self::DescribeUserScramCredentials),
            51 => Some(Self::AlterUserScramCredentials),
            55 => Some(Self::DescribeQuorum),
            57 => Some(Self::UpdateFeatures),
            60 => Some(Self::DescribeCluster),
            61 => Some(Self::DescribeProducers),
            64 => Some(Self::UnregisterBroker),
            65 => Some(Self::DescribeTransactions),
            66 => Some(Self::ListTransactions),
            68 => Some(Self::ConsumerGroupHeartbeat),
            69 => Some(Self::ConsumerGroupDescribe),
            74 => Some(Self::ListConfigResources),
            75 => Some(Self::DescribeTopicPartitions),
            76 => Some(Self::ShareGroupHeartbeat),
            77 => Some(Self::ShareGroupDescribe),
            78 => Some(Self::ShareFetch),
            79 => Some(Self::ShareAcknowledge),
            90 => Some(Self::DescribeShareGroupOffsets),
            91 => Some(Self::AlterShareGroupOffsets),
            92 => Some(Self::DeleteShareGroupOffsets),
            32000 => Some(Self::DescribeNodes),
            32001 => Some(Self::AlterNodes),
            32002 => Some(Self::DescribeEvents),
            32003 => Some(Self::DescribeLags),
            32004 => Some(Self::ReceiveRecords),
            32005 => Some(Self::SettleRecords),
            32006 => Some(Self::AlterSubscriptions),
            32007 => Some(Self::DescribeSubscriptions),
            32008 => Some(Self::DescribeRemoteStorage),
            32009 => Some(Self::RestoreBackup),
            32010 => Some(Self::ImportUsers),
            32011 => Some(Self::AlterMirrors),
            32012 => Some(Self::DescribeMirrors),
            32013 => Some(Self::AlterLimits),
            32014 => Some(Self::DescribeLimits),
            32015 => Some(Self::AlterUserGroups),
            32016 => Some(Self::DescribeUserGroups),
            32017 => Some(Self::DescribeIdentity),
            32018 => Some(Self::EndSessions),
            32019 => Some(Self::DescribeSizes),
            32020 => Some(Self::DescribeLoad),
            32021 => Some(Self::DescribeFailedRecords),
            32022 => Some(Self::DescribeActivity),
            32023 => Some(Self::DescribeRebalances),
            32024 => Some(Self::RotatePassword),
            _ => None,
        }
    }

    /// Returns Kafka's name of the API key.
    pub fn name(self) -> &'static str {
        match self {
            Self::Produce => "Produce",
            Self::Fetch => "Fetch",
            Self::ListOffsets => "ListOffsets",
            Self::Metadata => "Metadata",
            Self::OffsetCommit => "OffsetCommit",
            Self::OffsetFetch => "OffsetFetch",
            Self::FindCoordinator => "FindCoordinator",
            Self::JoinGroup => "JoinGroup",
            Self::Heartbeat => "Heartbeat",
            Self::LeaveGroup => "LeaveGroup",
            Self::SyncGroup => "SyncGroup",
            Self::DescribeGroups => "DescribeGroups",
            Self::ListGroups => "ListGroups",
            Self::SaslHandshake => "SaslHandshake",
            Self::ApiVersions => "ApiVersions",
            Self::CreateTopics => "CreateTopics",
            Self::DeleteTopics => "DeleteTopics",
            Self::DeleteRecords => "DeleteRecords",
            Self::InitProducerId => "InitProducerId",
            Self::OffsetForLeaderEpoch => "OffsetForLeaderEpoch",
            Self::AddPartitionsToTxn => "AddPartitionsToTxn",
            Self::AddOffsetsToTxn => "AddOffsetsToTxn",
            Self::EndTxn => "EndTxn",
            Self::WriteTxnMarkers => "WriteTxnMarkers",
            Self::TxnOffsetCommit => "TxnOffsetCommit",
            Self::DescribeAcls => "DescribeAcls",
            Self::CreateAcls => "CreateAcls",
            Self::DeleteAcls => "DeleteAcls",
            Self::DescribeConfigs => "DescribeConfigs",
            Self::AlterConfigs => "AlterConfigs",
            Self::AlterReplicaLogDirs => "AlterReplicaLogDirs",
            Self::DescribeLogDirs => "DescribeLogDirs",
            Self::SaslAuthenticate => "SaslAuthenticate",
            Self::CreatePartitions => "CreatePartitions",
            Self::DeleteGroups => "DeleteGroups",
            Self::ElectLeaders => "ElectLeaders",
            Self::IncrementalAlterConfigs => "IncrementalAlterConfigs",
            Self::AlterPartitionReassignments => "AlterPartitionReassignments",
            Self::ListPartitionReassignments => "ListPartitionReassignments",
            Self::OffsetDelete => "OffsetDelete",
            Self::DescribeClientQuotas => "DescribeClientQuotas",
            Self::AlterClientQuotas => "AlterClientQuotas",
            Self::DescribeUserScramCredentials => "DescribeUserScramCredentials",
            Self::AlterUserScramCredentials => "AlterUserScramCredentials",
            Self::DescribeQuorum => "DescribeQuorum",
            Self::UpdateFeatures => "UpdateFeatures",
            Self::DescribeCluster => "DescribeCluster",
            Self::DescribeProducers => "DescribeProducers",
            Self::UnregisterBroker => "UnregisterBroker",
            Self::DescribeTransactions => "DescribeTransactions",
            Self::ListTransactions => "ListTransactions",
            Self::ConsumerGroupHeartbeat => "ConsumerGroupHeartbeat",
            Self::ConsumerGroupDescribe => "ConsumerGroupDescribe",
            Self::ListConfigResources => "ListConfigResources",
            Self::DescribeTopicPartitions => "DescribeTopicPartitions",
            Self::ShareGroupHeartbeat => "ShareGroupHeartbeat",
            Self::ShareGroupDescribe => "ShareGroupDescribe",
            Self::ShareFetch => "ShareFetch",
            Self::ShareAcknowledge => "ShareAcknowledge",
            Self::DescribeShareGroupOffsets => "DescribeShareGroupOffsets",
            Self::AlterShareGroupOffsets => "AlterShareGroupOffsets",
            Self::DeleteShareGroupOffsets => "DeleteShareGroupOffsets",
            Self::DescribeNodes => "DescribeNodes",
            Self::AlterNodes => "AlterNodes",
            Self::DescribeEvents => "DescribeEvents",
            Self::DescribeLags => "DescribeLags",
            Self::ReceiveRecords => "ReceiveRecords",
            Self::SettleRecords => "SettleRecords",
            Self::AlterSubscriptions => "AlterSubscriptions",
            Self::DescribeSubscriptions => "DescribeSubscriptions",
            Self::DescribeRemoteStorage => "DescribeRemoteStorage",
            Self::RestoreBackup => "RestoreBackup",
            Self::ImportUsers => "ImportUsers",
            Self::AlterMirrors => "AlterMirrors",
            Self::DescribeMirrors => "DescribeMirrors",
            Self::AlterLimits => "AlterLimits",
            Self::DescribeLimits => "DescribeLimits",
            Self::AlterUserGroups => "AlterUserGroups",
            Self::DescribeUserGroups => "DescribeUserGroups",
            Self::DescribeIdentity => "DescribeIdentity",
            Self::EndSessions => "EndSessions",
            Self::DescribeSizes => "DescribeSizes",
            Self::DescribeLoad => "DescribeLoad",
            Self::DescribeFailedRecords => "DescribeFailedRecords",
            Self::DescribeActivity => "DescribeActivity",
            Self::DescribeRebalances => "DescribeRebalances",
            Self::RotatePassword => "RotatePassword",
        }
    }

    /// Returns the lowest and the highest supported version.
    pub fn versions(self) -> (i16, i16) {
        match self {
            Self::Produce => (3, 13),
            Self::Fetch => (4, 18),
            Self::ListOffsets => (0, 11),
            Self::Metadata => (0, 13),
            Self::OffsetCommit => (1, 10),
            Self::OffsetFetch => (1, 10),
            Self::FindCoordinator => (0, 6),
            Self::JoinGroup => (0, 9),
            Self::Heartbeat => (0, 4),
            Self::LeaveGroup => (0, 5),
            Self::SyncGroup => (0, 5),
            Self::DescribeGroups => (0, 6),
            Self::ListGroups => (0, 5),
            Self::SaslHandshake => (0, 1),
            Self::ApiVersions => (0, 5),
            Self::CreateTopics => (0, 7),
            Self::DeleteTopics => (0, 6),
            Self::DeleteRecords => (0, 2),
            Self::InitProducerId => (0, 5),
            Self::OffsetForLeaderEpoch => (0, 4),
            Self::AddPartitionsToTxn => (0, 5),
            Self::AddOffsetsToTxn => (0, 4),
            Self::EndTxn => (0, 5),
            Self::WriteTxnMarkers => (0, 2),
            Self::TxnOffsetCommit => (0, 6),
            Self::DescribeAcls => (0, 3),
            Self::CreateAcls => (0, 3),
            Self::DeleteAcls => (0, 3),
            Self::DescribeConfigs => (0, 4),
            Self::AlterConfigs => (0, 2),
            Self::AlterReplicaLogDirs => (0, 2),
            Self::DescribeLogDirs => (0, 5),
            Self::SaslAuthenticate => (0, 2),
            Self::CreatePartitions => (0, 3),
            Self::DeleteGroups => (0, 3),
            Self::ElectLeaders => (0, 2),
            Self::IncrementalAlterConfigs => (0, 1),
            Self::AlterPartitionReassignments => (0, 1),
            Self::ListPartitionReassignments => (0, 0),
            Self::OffsetDelete => (0, 0),
            Self::DescribeClientQuotas => (0, 1),
            Self::AlterClientQuotas => (0, 1),
            Self::DescribeUserScramCredentials => (0, 0),
            Self::AlterUserScramCredentials => (0, 0),
            Self::DescribeQuorum => (0, 2),
            Self::UpdateFeatures => (0, 2),
            Self::DescribeCluster => (0, 2),
            Self::DescribeProducers => (0, 0),
            Self::UnregisterBroker => (0, 0),
            Self::DescribeTransactions => (0, 0),
            Self::ListTransactions => (0, 2),
            Self::ConsumerGroupHeartbeat => (0, 1),
            Self::ConsumerGroupDescribe => (0, 1),
            Self::ListConfigResources => (0, 1),
            Self::DescribeTopicPartitions => (0, 0),
            Self::ShareGroupHeartbeat => (1, 1),
            Self::ShareGroupDescribe => (1, 1),
            Self::ShareFetch => (1, 2),
            Self::ShareAcknowledge => (1, 2),
            Self::DescribeShareGroupOffsets => (0, 1),
            Self::AlterShareGroupOffsets => (0, 0),
            Self::DeleteShareGroupOffsets => (0, 0),
            Self::DescribeNodes => (0, 0),
            Self::AlterNodes => (0, 0),
            Self::DescribeEvents => (0, 0),
            Self::DescribeLags => (0, 0),
            Self::ReceiveRecords => (0, 0),
            Self::SettleRecords => (0, 0),
            Self::AlterSubscriptions => (0, 0),
            Self::DescribeSubscriptions => (0, 0),
            Self::DescribeRemoteStorage => (0, 0),
            Self::RestoreBackup => (0, 0),
            Self::ImportUsers => (0, 0),
            Self::AlterMirrors => (0, 0),
            Self::DescribeMirrors => (0, 0),
            Self::AlterLimits => (0, 0),
            Self::DescribeLimits => (0, 0),
            Self::AlterUserGroups => (0, 0),
            Self::DescribeUserGroups => (0, 0),
            Self::DescribeIdentity => (0, 0),
            Self::EndSessions => (0, 0),
            Self::DescribeSizes => (0, 0),
            Self::DescribeLoad => (0, 0),
            Self::DescribeFailedRecords => (0, 0),
            Self::DescribeActivity => (0, 0),
            Self::DescribeRebalances => (0, 0),
            Self::RotatePassword => (0, 0),
        }
    }

    /// Returns the first flexible version (KIP-482), if there is one.
    pub fn flexible_from(self) -> Option<i16> {
        match self {
            Self::Produce => Some(9),
            Self::Fetch => Some(12),
            Self::ListOffsets => Some(6),
            Self::Metadata => Some(9),
            Self::OffsetCommit => Some(8),
            Self::OffsetFetch => Some(6),
            Self::FindCoordinator => Some(3),
            Self::JoinGroup => Some(6),
            Self::Heartbeat => Some(4),
            Self::LeaveGroup => Some(4),
            Self::SyncGroup => Some(4),
            Self::DescribeGroups => Some(5),
            Self::ListGroups => Some(3),
            Self::SaslHandshake => None,
            Self::ApiVersions => Some(3),
            Self::CreateTopics => Some(5),
            Self::DeleteTopics => Some(4),
            Self::DeleteRecords => Some(2),
            Self::InitProducerId => Some(2),
            Self::OffsetForLeaderEpoch => Some(4),
            Self::AddPartitionsToTxn => Some(3),
            Self::AddOffsetsToTxn => Some(3),
            Self::EndTxn => Some(3),
            Self::WriteTxnMarkers => Some(1),
            Self::TxnOffsetCommit => Some(3),
            Self::DescribeAcls => Some(2),
            Self::CreateAcls => Some(2),
            Self::DeleteAcls => Some(2),
            Self::DescribeConfigs => Some(4),
            Self::AlterConfigs => Some(2),
            Self::AlterReplicaLogDirs => Some(2),
            Self::DescribeLogDirs => Some(2),
            Self::SaslAuthenticate => Some(2),
            Self::CreatePartitions => Some(2),
            Self::DeleteGroups => Some(2),
            Self::ElectLeaders => Some(2),
            Self::IncrementalAlterConfigs => Some(1),
            Self::AlterPartitionReassignments => Some(0),
            Self::ListPartitionReassignments => Some(0),
            Self::OffsetDelete => None,
            Self::DescribeClientQuotas => Some(1),
            Self::AlterClientQuotas => Some(1),
            Self::DescribeUserScramCredentials => Some(0),
            Self::AlterUserScramCredentials => Some(0),
            Self::DescribeQuorum => Some(0),
            Self::UpdateFeatures => Some(0),
            Self::DescribeCluster => Some(0),
            Self::DescribeProducers => Some(0),
            Self::UnregisterBroker => Some(0),
            Self::DescribeTransactions => Some(0),
            Self::ListTransactions => Some(0),
            Self::ConsumerGroupHeartbeat => Some(0),
            Self::ConsumerGroupDescribe => Some(0),
            Self::ListConfigResources => Some(0),
            Self::DescribeTopicPartitions => Some(0),
            Self::ShareGroupHeartbeat => Some(0),
            Self::ShareGroupDescribe => Some(0),
            Self::ShareFetch => Some(0),
            Self::ShareAcknowledge => Some(0),
            Self::DescribeShareGroupOffsets => Some(0),
            Self::AlterShareGroupOffsets => Some(0),
            Self::DeleteShareGroupOffsets => Some(0),
            Self::DescribeNodes => Some(0),
            Self::AlterNodes => Some(0),
            Self::DescribeEvents => Some(0),
            Self::DescribeLags => Some(0),
            Self::ReceiveRecords => Some(0),
            Self::SettleRecords => Some(0),
            Self::AlterSubscriptions => Some(0),
            Self::DescribeSubscriptions => Some(0),
            Self::DescribeRemoteStorage => Some(0),
            Self::RestoreBackup => Some(0),
            Self::ImportUsers => Some(0),
            Self::AlterMirrors => Some(0),
            Self::DescribeMirrors => Some(0),
            Self::AlterLimits => Some(0),
            Self::DescribeLimits => Some(0),
            Self::AlterUserGroups => Some(0),
            Self::DescribeUserGroups => Some(0),
            Self::DescribeIdentity => Some(0),
            Self::EndSessions => Some(0),
            Self::DescribeSizes => Some(0),
            Self::DescribeLoad => Some(0),
            Self::DescribeFailedRecords => Some(0),
            Self::DescribeActivity => Some(0),
            Self::DescribeRebalances => Some(0),
            Self::RotatePassword => Some(0),
        }
    }
}

/// Calls a macro with a row `Request, Response, origin;` for each API key, ordered by number. The origin is `kafka`, or
/// `highwater` for a key that Kafka does not have.
#[cfg(any(test, feature = "testing"))]
#[macro_export]
macro_rules! with_all_messages {
    ($callback:ident) => {
        $callback! {
            ProduceRequest, ProduceResponse, kafka;
            FetchRequest, FetchResponse, kafka;
            ListOffsetsRequest, ListOffsetsResponse, kafka;
            MetadataRequest, MetadataResponse, kafka;
            OffsetCommitRequest, OffsetCommitResponse, kafka;
            OffsetFetchRequest, OffsetFetchResponse, kafka;
            FindCoordinatorRequest, FindCoordinatorResponse, kafka;
            JoinGroupRequest, JoinGroupResponse, kafka;
            HeartbeatRequest, HeartbeatResponse, kafka;
            LeaveGroupRequest, LeaveGroupResponse, kafka;
            SyncGroupRequest, SyncGroupResponse, kafka;
            DescribeGroupsRequest, DescribeGroupsResponse, kafka;
            ListGroupsRequest, ListGroupsResponse, kafka;
            SaslHandshakeRequest, SaslHandshakeResponse, kafka;
            ApiVersionsRequest, ApiVersionsResponse, kafka;
            CreateTopicsRequest, CreateTopicsResponse, kafka;
            DeleteTopicsRequest, DeleteTopicsResponse, kafka;
            DeleteRecordsRequest, DeleteRecordsResponse, kafka;
            InitProducerIdRequest, InitProducerIdResponse, kafka;
            OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, kafka;
            AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, kafka;
            AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, kafka;
            EndTxnRequest, EndTxnResponse, kafka;
            WriteTxnMarkersRequest, WriteTxnMarkersResponse, kafka;
            TxnOffsetCommitRequest, TxnOffsetCommitResponse, kafka;
            DescribeAclsRequest, DescribeAclsResponse, kafka;
            CreateAclsRequest, CreateAclsResponse, kafka;
            DeleteAclsRequest, DeleteAclsResponse, kafka;
            DescribeConfigsRequest, DescribeConfigsResponse, kafka;
            AlterConfigsRequest, AlterConfigsResponse, kafka;
            AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, kafka;
            DescribeLogDirsRequest, DescribeLogDirsResponse, kafka;
            SaslAuthenticateRequest, SaslAuthenticateResponse, kafka;
            CreatePartitionsRequest, CreatePartitionsResponse, kafka;
            DeleteGroupsRequest, DeleteGroupsResponse, kafka;
            ElectLeadersRequest, ElectLeadersResponse, kafka;
            IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, kafka;
            AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, kafka;
            ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, kafka;
            OffsetDeleteRequest, OffsetDeleteResponse, kafka;
            DescribeClientQuotasRequest, DescribeClientQuotasResponse, kafka;
            AlterClientQuotasRequest, AlterClientQuotasResponse, kafka;
            DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, kafka;
            AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, kafka;
            DescribeQuorumRequest, DescribeQuorumResponse, kafka;
            UpdateFeaturesRequest, UpdateFeaturesResponse, kafka;
            DescribeClusterRequest, DescribeClusterResponse, kafka;
            DescribeProducersRequest, DescribeProducersResponse, kafka;
            UnregisterBrokerRequest, UnregisterBrokerResponse, kafka;
            DescribeTransactionsRequest, DescribeTransactionsResponse, kafka;
            ListTransactionsRequest, ListTransactionsResponse, kafka;
            ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, kafka;
            ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, kafka;
            ListConfigResourcesRequest, ListConfigResourcesResponse, kafka;
            DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, kafka;
            ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, kafka;
            ShareGroupDescribeRequest, ShareGroupDescribeResponse, kafka;
            ShareFetchRequest, ShareFetchResponse, kafka;
            ShareAcknowledgeRequest, ShareAcknowledgeResponse, kafka;
            DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, kafka;
            AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, kafka;
            DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, kafka;
            DescribeNodesRequest, DescribeNodesResponse, highwater;
            AlterNodesRequest, AlterNodesResponse, highwater;
            DescribeEventsRequest, DescribeEventsResponse, highwater;
            DescribeLagsRequest, DescribeLagsResponse, highwater;
            ReceiveRecordsRequest, ReceiveRecordsResponse, highwater;
            SettleRecordsRequest, SettleRecordsResponse, highwater;
            AlterSubscriptionsRequest, AlterSubscriptionsResponse, highwater;
            DescribeSubscriptionsRequest, DescribeSubscriptionsResponse, highwater;
            DescribeRemoteStorageRequest, DescribeRemoteStorageResponse, highwater;
            RestoreBackupRequest, RestoreBackupResponse, highwater;
            ImportUsersRequest, ImportUsersResponse, highwater;
            AlterMirrorsRequest, AlterMirrorsResponse, highwater;
            DescribeMirrorsRequest, DescribeMirrorsResponse, highwater;
            AlterLimitsRequest, AlterLimitsResponse, highwater;
            DescribeLimitsRequest, DescribeLimitsResponse, highwater;
            AlterUserGroupsRequest, AlterUserGroupsResponse, highwater;
            DescribeUserGroupsRequest, DescribeUserGroupsResponse, highwater;
            DescribeIdentityRequest, DescribeIdentityResponse, highwater;
            EndSessionsRequest, EndSessionsResponse, highwater;
            DescribeSizesRequest, DescribeSizesResponse, highwater;
            DescribeLoadRequest, DescribeLoadResponse, highwater;
            DescribeFailedRecordsRequest, DescribeFailedRecordsResponse, highwater;
            DescribeActivityRequest, DescribeActivityResponse, highwater;
            DescribeRebalancesRequest, DescribeRebalancesResponse, highwater;
            RotatePasswordRequest, RotatePasswordResponse, highwater;
        }
    };
}
