// Command node is a Kubernetes node for tests, without a container engine.
//
// It does the work of a kubelet in the network namespace in which it was started: it registers the node, runs pods, and serves
// `kubectl exec`, `logs`, `attach` and `port-forward`. Each pod has a network, a process table and a host name of its own.
//
// A container whose image is in the folder --images runs in that image's files, with its user, volumes, service account and HTTP
// readiness probe. Any other container runs its command with the machine's programs, as `kubectl exec` always does. Without a command it
// runs `node serve`, which responds with the pod's address.
//
// Not supported: init containers, other probes, resource limits, seccomp, and variables from Secrets.
package main

import (
	"context"
	"flag"
	"fmt"
	"net/url"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
)

// list is a flag that can be given several times.
type list []string

func (l *list) String() string     { return strings.Join(*l, ",") }
func (l *list) Set(v string) error { *l = append(*l, v); return nil }

// init reserves the main thread for main. That thread cannot end, so after sandbox.inside it would stay in a pod's namespaces, and
// `ip netns pids` would no longer find this process on its node.
func init() { runtime.LockOSThread() }

func main() {
	var err error
	switch subcommand() {
	case "hold":
		err = holdSandbox()
	case "enter":
		err = enterImage()
	case "serve":
		err = serve(os.Args[2:])
	default:
		err = run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func subcommand() string {
	if len(os.Args) < 2 {
		return ""
	}
	return os.Args[1]
}

func run() error {
	var addresses, podCIDRs, labels, nameServers list
	name := flag.String("name", "", "name of the node")
	kubeconfig := flag.String("kubeconfig", "", "kubeconfig with the rights of a kubelet")
	certificate := flag.String("tls-cert-file", "", "certificate for the API server")
	key := flag.String("tls-private-key-file", "", "its key")
	folder := flag.String("folder", "", "folder for the logs of containers")
	images := flag.String("images", "", "folder with a JSON file for each image")
	bridge := flag.String("bridge", "", "bridge to which the pods are connected; default: a route for each pod")
	flag.Var(&addresses, "address", "address of the node; once for each IP family")
	flag.Var(&podCIDRs, "pod-cidr", "range of pod addresses; once for each IP family")
	flag.Var(&labels, "label", "KEY=VALUE of the node")
	flag.Var(&nameServers, "name-server", "DNS server of the pods")
	flag.Parse()

	config, err := clientcmd.BuildConfigFromFlags("", *kubeconfig)
	if err != nil {
		return err
	}
	config.QPS, config.Burst = 100, 200
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	network, err := newNetwork(podCIDRs, *bridge)
	if err != nil {
		return err
	}
	server, err := url.Parse(config.Host)
	if err != nil {
		return err
	}
	pods := &provider{
		client:       client,
		apiVariables: []string{"KUBERNETES_SERVICE_HOST=" + server.Hostname(), "KUBERNETES_SERVICE_PORT=" + server.Port()},
		imageFolder:  *images,
		folder:       *folder,
		hostIPs:      addresses,
		nameServers:  nameServers,
		network:      network,
		pods:         map[string]*pod{},
		notify:       func(*corev1.Pod) {},
	}
	nodeObject := describeNode(*name, addresses, podCIDRs, labels)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	defer pods.close()
	if err := runKubelet(ctx, &nodeObject, pods, *certificate, *key); err != nil && ctx.Err() == nil {
		return err
	}
	return nil
}

func describeNode(name string, addresses, podCIDRs, labels list) corev1.Node {
	resources := corev1.ResourceList{
		corev1.ResourceCPU:    resource.MustParse("64"),
		corev1.ResourceMemory: resource.MustParse("256Gi"),
		corev1.ResourcePods:   resource.MustParse("250"),
	}
	described := corev1.Node{
		ObjectMeta: metav1.ObjectMeta{
			Name:   name,
			Labels: map[string]string{corev1.LabelHostname: name, corev1.LabelOSStable: "linux"},
		},
		Spec: corev1.NodeSpec{PodCIDR: podCIDRs[0], PodCIDRs: podCIDRs},
		Status: corev1.NodeStatus{
			Capacity:        resources,
			Allocatable:     resources,
			Addresses:       []corev1.NodeAddress{{Type: corev1.NodeHostName, Address: name}},
			Conditions:      []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, Reason: "KubeletReady", LastTransitionTime: metav1.Now()}},
			DaemonEndpoints: corev1.NodeDaemonEndpoints{KubeletEndpoint: corev1.DaemonEndpoint{Port: kubeletPort}},
			NodeInfo:        corev1.NodeSystemInfo{OperatingSystem: "linux", KubeletVersion: "v0.0.0"},
		},
	}
	for _, address := range addresses {
		described.Status.Addresses = append(
			described.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: address})
	}
	for _, label := range labels {
		key, value, _ := strings.Cut(label, "=")
		described.Labels[key] = value
	}
	return described
}
