//! Broker settings for TLS, authentication and ACLs.

crate::choice! {
    /// Whether the clients of a listener present a certificate.
    pub enum ClientAuth {
        /// Clients are not asked for a certificate.
        None = "none",
        /// Clients may present a certificate.
        Requested = "requested",
        /// Clients must present a certificate.
        Required = "required",
    }
}

crate::settings! {
    /// With `false`, the node allows operations that lack a permission, and only reports them. Use it to [secure a
    /// running cluster](../operate/security.md#secure-a-running-cluster-without-downtime).
    SECURITY_ENFORCE: bool = "security.enforce".default("true").read_only().highwater_only();

    /// PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL for each listener.
    LISTENER_SECURITY_PROTOCOL_MAP: String = "listener.security.protocol.map".default("PLAINTEXT:PLAINTEXT");

    /// The key and certificate chain for [TLS](../operate/certificates.md#use-your-own-certificates) listeners: a PEM
    /// file, a PKCS#12 key store, or a directory with `tls.key` and `tls.crt`.
    SSL_KEYSTORE_LOCATION: Option<String> = "ssl.keystore.location";

    /// The certificate chain of TLS listeners, as PEM text.
    SSL_KEYSTORE_CERTIFICATE_CHAIN: Option<String> = "ssl.keystore.certificate.chain".password();

    /// The private key of TLS listeners, as PEM text.
    SSL_KEYSTORE_KEY: Option<String> = "ssl.keystore.key".password();

    /// Whether clients present a certificate (mTLS). A listener that is secured with `tls.dir` also accepts passwords,
    /// so it cannot use `required`. The node logs a warning if you set `none` for such a listener, or `required` for a
    /// listener without TLS.
    SSL_CLIENT_AUTH: ClientAuth = "ssl.client.auth".default("none").any_case();

    /// The CAs for client certificates: a PEM file, a PKCS#12 key store, or a directory with `ca.crt`. A listener that
    /// is secured with `tls.dir` ignores this setting, and uses the `ca.crt` in `tls.dir`. The node logs a warning
    /// about the ignored setting. There is no warning if the node uses this trust store to verify an [identity
    /// provider](../operate/users.md#tokens).
    SSL_TRUSTSTORE_LOCATION: Option<String> = "ssl.truststore.location";

    /// The CAs as inline text.
    SSL_TRUSTSTORE_CERTIFICATES: Option<String> = "ssl.truststore.certificates".password();

    /// The password of a PKCS#12 key store.
    SSL_KEYSTORE_PASSWORD: Option<String> = "ssl.keystore.password".password();

    /// The password of the private key in `ssl.keystore.location` or `ssl.keystore.key`.
    SSL_KEY_PASSWORD: Option<String> = "ssl.key.password".password();

    /// The password of a PKCS#12 trust store.
    SSL_TRUSTSTORE_PASSWORD: Option<String> = "ssl.truststore.password".password();

    /// [rules](../operate/certificates.md#authenticate-clients-with-mtls) that map the name in a client certificate to
    /// a user name.
    SSL_PRINCIPAL_MAPPING_RULES: String = "ssl.principal.mapping.rules".default("DEFAULT").read_only();

    /// Allowed versions of TLS.
    SSL_ENABLED_PROTOCOLS: Vec<String> = "ssl.enabled.protocols".default("TLSv1.2,TLSv1.3");

    /// The allowed cipher suites, by their Java names. If the list is empty, all supported ones are allowed.
    SSL_CIPHER_SUITES: Vec<String> = "ssl.cipher.suites".default("");

    /// If the named listener has TLS, nodes connect to each other with TLS. They connect to the peer ports in
    /// `cluster.nodes`, not to the port of this listener.
    INTER_BROKER_LISTENER_NAME: Option<String> = "inter.broker.listener.name".read_only();

    /// With `SSL` or `SASL_SSL`, nodes connect to each other with TLS. It is not read if `inter.broker.listener.name`
    /// is set.
    SECURITY_INTER_BROKER_PROTOCOL: String = "security.inter.broker.protocol".default("PLAINTEXT").read_only();

    /// Cannot be set for a listener with TLS.
    SSL_ENGINE_FACTORY_CLASS: Option<String> = "ssl.engine.factory.class".class();

    /// How clients [authenticate](../operate/users.md#users) on SASL listeners: `SCRAM-SHA-512`, `SCRAM-SHA-256`,
    /// `PLAIN` and `OAUTHBEARER`. If it is not set, a listener has both SCRAM mechanisms in place of Kafka's default,
    /// and with TLS also `PLAIN`.
    SASL_ENABLED_MECHANISMS: Vec<String> = "sasl.enabled.mechanisms".default("GSSAPI");

    /// Users for PLAIN that exist only on this node.
    SASL_JAAS_CONFIG: Option<String> = "sasl.jaas.config".password();

    /// How long until a client must authenticate again; 0 for never.
    /// `listener.name.NAME.MECHANISM.connections.max.reauth.ms` sets it for one mechanism.
    CONNECTIONS_MAX_REAUTH_MS: i64 = "connections.max.reauth.ms".default("0").read_only();

    /// Where the identity provider publishes the keys of its [tokens](../operate/users.md#tokens): `https://…` or
    /// `file:///…`.
    SASL_OAUTHBEARER_JWKS_ENDPOINT_URL: Option<String> = "sasl.oauthbearer.jwks.endpoint.url".read_only();

    /// The required `iss` claim of a token.
    SASL_OAUTHBEARER_EXPECTED_ISSUER: Option<String> = "sasl.oauthbearer.expected.issuer".read_only();

    /// A token's `aud` claim must have one of these.
    SASL_OAUTHBEARER_EXPECTED_AUDIENCE: Vec<String> = "sasl.oauthbearer.expected.audience".default("").read_only();

    /// Whether the node may start without an expected issuer.
    SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER: bool = "sasl.oauthbearer.allow.unverified.issuer"
        .default("false").read_only();

    /// Whether the node may start without an expected audience.
    SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE: bool = "sasl.oauthbearer.allow.unverified.audience"
        .default("false").read_only();

    /// The claim that names the user.
    SASL_OAUTHBEARER_SUB_CLAIM_NAME: String = "sasl.oauthbearer.sub.claim.name".default("sub").read_only();

    /// Allowed clock skew when the node checks a token.
    SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS: i32 = "sasl.oauthbearer.clock.skew.seconds".default("30").read_only();

    /// How often to reload the identity provider's keys.
    SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS: i64 = "sasl.oauthbearer.jwks.endpoint.refresh.ms"
        .default("3600000").read_only();

    /// The first retry backoff, until the keys have been loaded once. It doubles with each attempt.
    SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MS: i64 = "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"
        .default("100").read_only();

    /// The longest retry backoff, until the keys have been loaded once.
    SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MAX_MS: i64 = "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"
        .default("10000").read_only();

    /// Set it to one of Kafka's authorizers to turn on ACLs.
    AUTHORIZER_CLASS_NAME: Option<String> = "authorizer.class.name".default("").read_only();

    /// Clients that may do everything: `User:admin;User:CN=ops`.
    SUPER_USERS: String = "super.users".default("").read_only();

    /// Whether everyone may do everything with a resource that has no ACLs.
    ALLOW_EVERYONE_IF_NO_ACL_FOUND: bool = "allow.everyone.if.no.acl.found".default("false").read_only();

    /// Highwater cannot run Java classes, so it accepts only the names of Kafka's built-in classes. A node that uses no
    /// authorizer, TLS or authentication ignores any other class, with a warning.
    PRINCIPAL_BUILDER_CLASS: String = "principal.builder.class"
        .default("org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder").class();

    /// Must not name a class other than Kafka's if clients log in with tokens.
    SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS: String = "sasl.oauthbearer.jwt.validator.class"
        .default("org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator").class().read_only();

    /// Must not name a class other than Kafka's if clients log in.
    SASL_SERVER_CALLBACK_HANDLER_CLASS: Option<String> = "sasl.server.callback.handler.class".class().read_only();

    /// Must not name a class other than Kafka's if clients log in.
    SASL_CLIENT_CALLBACK_HANDLER_CLASS: Option<String> = "sasl.client.callback.handler.class".class().read_only();

    /// Must not name a class other than Kafka's if clients log in.
    SASL_LOGIN_CALLBACK_HANDLER_CLASS: Option<String> = "sasl.login.callback.handler.class".class().read_only();

    /// Must not name a class other than Kafka's if clients log in.
    SASL_LOGIN_CLASS: Option<String> = "sasl.login.class".class().read_only();

    /// Cannot be set. Highwater cannot run a Java class, and if it ignored this one, clients could do things that your
    /// policy forbids. Use [limits for teams](../operate/teams.md) instead.
    CREATE_TOPIC_POLICY_CLASS_NAME: Option<String> = "create.topic.policy.class.name".class().read_only();

    /// Cannot be set. Use [limits for teams](../operate/teams.md) instead.
    ALTER_CONFIG_POLICY_CLASS_NAME: Option<String> = "alter.config.policy.class.name".class().read_only();

    /// Cannot be set. Use [quotas](../operate/quotas.md) instead.
    CLIENT_QUOTA_CALLBACK_CLASS: Option<String> = "client.quota.callback.class".class().read_only();
}
