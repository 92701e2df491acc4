package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	groupCoordinator = 0
	shareCoordinator = 2
	// The unit of processor time in /proc.
	ticksPerSecond = 100
)

type setting = kmsg.IncrementalAlterConfigsRequestResourceConfig

var (
	background = context.Background()
	// Without this, each member that joins waits a second for its partition.
	assignAtOnce = setting{Name: "share.assignment.interval.ms", Value: new("0")}
)

// The nodes, and a client for all requests that are not measured.
type cluster struct {
	options
	client *kgo.Client
}

// The partition of the topic.
type partition struct {
	topicID [16]byte
	leader  int32
	address string
}

func connect(given options) *cluster {
	c := &cluster{options: given}
	c.client = c.newClient()
	return c
}

func (c *cluster) newClient(options ...kgo.Opt) *kgo.Client {
	common := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(c.bootstrap, ",")...),
		kgo.DefaultProduceTopic(c.topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MetadataMinAge(10 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond }),
	}
	return must(kgo.NewClient(append(common, options...)...))
}

// locate asks a node, or any node, for the leader.
func (c *cluster) locate(node kmsg.Requestor) (partition, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &c.topic}}
	response, err := request.RequestWith(background, node)
	if err != nil {
		return partition{}, err
	}

	topic := response.Topics[0]
	for _, broker := range response.Brokers {
		if len(topic.Partitions) > 0 && broker.NodeID == topic.Partitions[0].Leader {
			return partition{topic.TopicID, broker.NodeID, net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))}, nil
		}
	}
	return partition{}, fmt.Errorf("%s has no leader", c.topic)
}

func (c *cluster) partition() (found partition) {
	retry(func() (err error) {
		found, err = c.locate(c.client)
		return err
	})
	return found
}

// newGroup returns the id of a group that does not exist yet, and that begins at the first record.
func (c *cluster) newGroup(settings ...setting) string {
	group := fmt.Sprint("bench-", time.Now().UnixNano())
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: group,
		Configs:      append(settings, setting{Name: "share.auto.offset.reset", Value: new("earliest")}),
	}}
	check(kerr.ErrorForCode(must(request.RequestWith(background, c.client)).Resources[0].ErrorCode))
	return group
}

// join returns when a member has the partition. It sends no heartbeats later: neither broker needs them to hand out records.
func (c *cluster) join(group, member string) {
	request := &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: member, SubscribedTopicNames: []string{c.topic}}
	retry(func() error {
		response, err := request.RequestWith(background, c.client)
		if err != nil {
			return err
		}
		if response.ErrorCode != 0 {
			return kerr.ErrorForCode(response.ErrorCode)
		}
		request.MemberEpoch = response.MemberEpoch
		if response.Assignment == nil || len(response.Assignment.TopicPartitions) == 0 {
			return errors.New("the member has no partition")
		}
		return nil
	})
}

// coordinator returns the node that stores acknowledgements: Kafka's share coordinator, or Highwater's group coordinator.
func (c *cluster) coordinator(group string, topicID [16]byte) (node int32) {
	find := func(kind int8, key string) error {
		request := &kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKeys: []string{key}}
		response, err := request.RequestWith(background, c.client)
		if err != nil {
			return err
		}
		node = response.Coordinators[0].NodeID
		return kerr.ErrorForCode(response.Coordinators[0].ErrorCode)
	}

	retry(func() error {
		err := find(shareCoordinator, fmt.Sprintf("%s:%s:0", group, base64.RawURLEncoding.EncodeToString(topicID[:])))
		if errors.Is(err, kerr.InvalidRequest) {
			return find(groupCoordinator, group)
		}
		return err
	})
	return node
}

// logBytes returns the size of the partition's log at its leader.
func (c *cluster) logBytes() (size int64) {
	request := kmsg.NewPtrDescribeLogDirsRequest()
	request.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: c.topic, Partitions: []int32{0}}}
	for _, directory := range must(request.RequestWith(background, c.client.Broker(int(c.partition().leader)))).Dirs {
		for _, topic := range directory.Topics {
			size += topic.Partitions[0].Size
		}
	}
	if size == 0 {
		fail("the log of %s is empty", c.topic)
	}
	return size
}

// processorSeconds returns the processor time that all nodes have used.
func (c *cluster) processorSeconds() (seconds float64) {
	for _, pid := range c.processIDs() {
		stat := string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))))
		fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:])
		seconds += float64(must(strconv.Atoi(fields[11]))+must(strconv.Atoi(fields[12]))) / ticksPerSecond
	}
	return seconds
}
