apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [10.10.0.1]
clusterDomain: cluster.local
resolvConf: ""
# A changed secret reaches the pods sooner.
syncFrequency: 10s
# The machine is not the kubelet's own.
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
makeIPTablesUtilChains: false
featureGates: { KubeletInUserNamespace: true }
volumePluginDir: /run/plugins
evictionHard: { memory.available: 1Mi, nodefs.available: 1Mi }
imageGCHighThresholdPercent: 100
