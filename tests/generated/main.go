// Reads the output of `highwater generate kubernetes` as an API server with strict validation does: an unknown or duplicate field
// and a wrong type are errors. Then checks that the objects refer to each other, and prints what a kubelet would give the pod whose
// ordinal is the argument, one fact on each line. For the output of `highwater generate archiver`, it prints the same of that pod.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/yaml"
)

type manifests struct {
	set      *apps.StatefulSet
	archiver *apps.Deployment
	budget   *policy.PodDisruptionBudget
	nodes    *core.ConfigMap
	services []*core.Service
}

func main() {
	log.SetFlags(0)
	all := decode(os.Stdin)
	if all.archiver != nil {
		printArchiver(all.archiver.Spec)
		return
	}
	all.check()
	all.printPod(all.set.Name + "-" + os.Args[1])
}

func require(isTrue bool, what string) {
	if !isTrue {
		log.Fatal("not true: ", what)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func decode(input io.Reader) (all manifests) {
	scheme := runtime.NewScheme()
	must(errors.Join(apps.AddToScheme(scheme), core.AddToScheme(scheme), policy.AddToScheme(scheme)))
	decoder := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	documents := yaml.NewYAMLReader(bufio.NewReader(input))
	for {
		document, err := documents.Read()
		if err == io.EOF {
			return all
		}
		must(err)
		// kubectl skips a document that has only comments.
		if content, _ := yaml.ToJSON(document); string(content) == "null" {
			continue
		}
		object, _, err := decoder.Decode(document, nil, nil)
		must(err)
		switch object := object.(type) {
		case *apps.StatefulSet:
			all.set = object
		case *apps.Deployment:
			all.archiver = object
		case *policy.PodDisruptionBudget:
			all.budget = object
		case *core.ConfigMap:
			all.nodes = object
		case *core.Service:
			all.services = append(all.services, object)
		}
	}
}

func (all manifests) check() {
	require(all.set != nil && all.budget != nil && len(all.services) == 2, "a StatefulSet, a budget and two services")
	spec, pod := all.set.Spec, all.set.Spec.Template.Spec
	selects := func(selector *meta.LabelSelector) bool {
		parsed, err := meta.LabelSelectorAsSelector(selector)
		return err == nil && !parsed.Empty() && parsed.Matches(labels.Set(spec.Template.Labels))
	}
	require(selects(spec.Selector), "the StatefulSet selects its pods")
	require(selects(all.budget.Spec.Selector) && all.budget.Namespace == all.set.Namespace, "the budget selects the pods")
	require(spec.PodManagementPolicy == apps.ParallelPodManagement, "pods start together")
	apart := pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	for _, term := range pod.Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
		apart = append(apart, term.PodAffinityTerm)
	}
	require(len(apart) == 1 && selects(apart[0].LabelSelector) && apart[0].TopologyKey == core.LabelHostname, "pods avoid each other")
	for _, service := range all.services {
		isSelected := selects(&meta.LabelSelector{MatchLabels: service.Spec.Selector})
		require(isSelected && service.Namespace == all.set.Namespace, service.Name+" selects the pods")
		for _, port := range service.Spec.Ports {
			require(all.port(port.TargetPort) == port.Port, service.Name+" has the ports of the container")
		}
	}
	require(slices.ContainsFunc(all.services, func(one *core.Service) bool {
		return one.Name == spec.ServiceName && one.Spec.ClusterIP == core.ClusterIPNone && one.Spec.PublishNotReadyAddresses
	}), "a headless service names pods that are not ready")
	for _, mount := range pod.Containers[0].VolumeMounts {
		isClaim := slices.ContainsFunc(spec.VolumeClaimTemplates, func(one core.PersistentVolumeClaim) bool { return one.Name == mount.Name })
		isVolume := slices.ContainsFunc(pod.Volumes, func(one core.Volume) bool { return one.Name == mount.Name })
		require(isClaim || isVolume, "the volume "+mount.Name+" exists")
	}
}

// Returns the number of a named port of the container.
func (all manifests) port(name intstr.IntOrString) int32 {
	ports := all.set.Spec.Template.Spec.Containers[0].Ports
	at := slices.IndexFunc(ports, func(one core.ContainerPort) bool { return one.Name == name.StrVal })
	require(at >= 0, "the container has the port "+name.String())
	return ports[at].ContainerPort
}

func (all manifests) printPod(name string) {
	pod := all.set.Spec.Template.Spec
	container := pod.Containers[0]
	fmt.Printf("host %s\n", name)
	fmt.Printf("name %s.%s.%s.svc\n", name, all.set.Spec.ServiceName, all.set.Namespace)
	fmt.Printf("user %d:%d\n", *pod.SecurityContext.RunAsUser, *pod.SecurityContext.RunAsGroup)
	var references []string
	for _, variable := range container.Env {
		value := strings.NewReplacer(references...).Replace(variable.Value)
		if source := variable.ValueFrom; source != nil && source.ConfigMapKeyRef != nil {
			require(all.nodes != nil && all.nodes.Name == source.ConfigMapKeyRef.Name, "the list of nodes exists")
			value = all.nodes.Data[source.ConfigMapKeyRef.Key]
		} else if source != nil && source.ResourceFieldRef != nil {
			field := source.ResourceFieldRef
			require(field.Resource == "requests.memory" && field.Divisor.Value() == 1, "the resource is the requested memory in bytes")
			value = fmt.Sprint(container.Resources.Requests.Memory().Value())
		} else if source != nil {
			require(variable.ValueFrom.FieldRef.FieldPath == "metadata.name", "the field is the name of the pod")
			value = name
		}
		references = append(references, "$("+variable.Name+")", value)
		fmt.Printf("env %s=%s\n", variable.Name, value)
	}
	for _, argument := range container.Args {
		fmt.Printf("arg %s\n", argument)
	}
	for _, mount := range container.VolumeMounts {
		fmt.Printf("mount %s:%s\n", mount.Name, mount.MountPath)
	}
	for _, probe := range []*core.Probe{container.LivenessProbe, container.ReadinessProbe} {
		fmt.Printf("probe %d%s\n", all.port(probe.HTTPGet.Port), probe.HTTPGet.Path)
	}
}

func printArchiver(spec apps.DeploymentSpec) {
	pod := spec.Template.Spec
	selector, err := meta.LabelSelectorAsSelector(spec.Selector)
	require(err == nil && selector.Matches(labels.Set(spec.Template.Labels)), "the Deployment selects its pod")
	require(spec.Template.Labels["app.kubernetes.io/name"] != "highwater", "no service of the nodes selects the archiver")
	for _, variable := range pod.Containers[0].Env {
		fmt.Printf("env %s=%s\n", variable.Name, variable.Value)
	}
	for _, argument := range pod.Containers[0].Args {
		fmt.Printf("arg %s\n", strings.ReplaceAll(argument, "$$", "$"))
	}
	for _, mount := range pod.Containers[0].VolumeMounts {
		require(slices.ContainsFunc(pod.Volumes, func(one core.Volume) bool { return one.Name == mount.Name }), "the volume "+mount.Name+" exists")
		fmt.Printf("mount %s:%s\n", mount.Name, mount.MountPath)
	}
	fmt.Printf("host archiver\nuser %d:%d\n", *pod.SecurityContext.RunAsUser, *pod.SecurityContext.RunAsGroup)
}
