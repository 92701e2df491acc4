package main

import (
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"os"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	kafkagoplain "github.com/segmentio/kafka-go/sasl/plain"
	kafkagoscram "github.com/segmentio/kafka-go/sasl/scram"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	xdgscram "github.com/xdg-go/scram"
)

// How clients connect; python/security.py describes the file.
type security struct {
	Mechanism                            string `json:"sasl.mechanism"`
	User, Password, CA, Certificate, Key string
}

func loadSecurity() *security {
	file := os.Getenv("INTEROP_SECURITY")
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		panic(err)
	}
	var loaded security
	if err := json.Unmarshal(text, &loaded); err != nil {
		panic(err)
	}
	return &loaded
}

func (s *security) tls() *tls.Config {
	text, err := os.ReadFile(s.CA)
	if err != nil {
		panic(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(text)
	if s.Key != "" {
		pair, err := tls.LoadX509KeyPair(s.Certificate, s.Key)
		if err != nil {
			panic(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

func franzSecurity() []kgo.Opt {
	s := loadSecurity()
	if s == nil {
		return nil
	}
	var options []kgo.Opt
	if s.CA != "" {
		options = append(options, kgo.DialTLSConfig(s.tls()))
	}
	if s.User != "" {
		auth := scram.Auth{User: s.User, Pass: s.Password}
		options = append(options, kgo.SASL(map[string]sasl.Mechanism{
			"PLAIN":         plain.Auth{User: s.User, Pass: s.Password}.AsMechanism(),
			"SCRAM-SHA-256": auth.AsSha256Mechanism(),
			"SCRAM-SHA-512": auth.AsSha512Mechanism(),
		}[s.Mechanism]))
	}
	return options
}

func kafkaGoDialer(clientID string) *kafka.Dialer {
	dialer := &kafka.Dialer{ClientID: clientID, Timeout: dialTimeout}
	s := loadSecurity()
	if s == nil {
		return dialer
	}
	if s.CA != "" {
		dialer.TLS = s.tls()
	}

	var err error
	switch s.Mechanism {
	case "PLAIN":
		dialer.SASLMechanism = kafkagoplain.Mechanism{Username: s.User, Password: s.Password}
	case "SCRAM-SHA-256":
		dialer.SASLMechanism, err = kafkagoscram.Mechanism(kafkagoscram.SHA256, s.User, s.Password)
	case "SCRAM-SHA-512":
		dialer.SASLMechanism, err = kafkagoscram.Mechanism(kafkagoscram.SHA512, s.User, s.Password)
	}
	if err != nil {
		panic(err)
	}
	return dialer
}

func saramaSecurity(config *sarama.Config) {
	s := loadSecurity()
	if s == nil {
		return
	}
	if s.CA != "" {
		config.Net.TLS.Enable = true
		config.Net.TLS.Config = s.tls()
	}
	if s.User != "" {
		config.Net.SASL.Enable = true
		config.Net.SASL.Mechanism = sarama.SASLMechanism(s.Mechanism)
		config.Net.SASL.User, config.Net.SASL.Password = s.User, s.Password
		config.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &saramaScram{mechanism: s.Mechanism} }
	}
}

// saramaScram is what sarama leaves to its users, as in its examples.
type saramaScram struct {
	mechanism    string
	conversation *xdgscram.ClientConversation
}

func (s *saramaScram) Begin(user, password, authzID string) error {
	generator := xdgscram.HashGeneratorFcn(sha512.New)
	if s.mechanism == sarama.SASLTypeSCRAMSHA256 {
		generator = sha256.New
	}
	client, err := generator.NewClient(user, password, authzID)
	if err != nil {
		return err
	}
	s.conversation = client.NewConversation()
	return nil
}

func (s *saramaScram) Step(challenge string) (string, error) { return s.conversation.Step(challenge) }
func (s *saramaScram) Done() bool                            { return s.conversation.Done() }
