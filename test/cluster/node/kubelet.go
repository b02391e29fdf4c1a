package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/virtual-kubelet/virtual-kubelet/node"
	"github.com/virtual-kubelet/virtual-kubelet/node/api"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreinformers "k8s.io/client-go/informers/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"
)

// This file starts the controllers of Virtual Kubelet. Its package nodeutil would do that too, but imports most of the API
// server's libraries, which take minutes to compile.

const (
	kubeletPort  = 10250
	podWorkers   = 8
	resyncPeriod = time.Minute
)

// runKubelet registers the node, runs its pods and serves the kubelet's API, until the context ends or one of them fails.
func runKubelet(ctx context.Context, object *corev1.Node, pods *provider, certificateFile, keyFile string) error {
	podController, err := newPodController(ctx, object.Name, pods)
	if err != nil {
		return err
	}
	lease := node.WithNodeEnableLeaseV1(pods.client.CoordinationV1().Leases(corev1.NamespaceNodeLease), node.DefaultLeaseDuration)
	nodeController, err := node.NewNodeController(node.NaiveNodeProvider{}, object, pods.client.CoreV1().Nodes(), lease)
	if err != nil {
		return err
	}
	server := &http.Server{Addr: fmt.Sprintf(":%d", kubeletPort), Handler: kubeletAPI(pods), ReadHeaderTimeout: time.Minute}
	defer server.Close()

	ended := make(chan error, 3)
	go func() { ended <- server.ListenAndServeTLS(certificateFile, keyFile) }()
	go func() { ended <- podController.Run(ctx, podWorkers) }()
	// The node is registered as ready, so pods must be able to start.
	select {
	case err := <-ended:
		return err
	case <-podController.Ready():
	}
	go func() { ended <- nodeController.Run(ctx) }()
	return <-ended
}

func newPodController(ctx context.Context, nodeName string, pods *provider) (*node.PodController, error) {
	client, all := pods.client, metav1.NamespaceAll
	byNamespace := func() cache.Indexers { return cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc} }
	onThisNode := func(options *metav1.ListOptions) { options.FieldSelector = "spec.nodeName=" + nodeName }
	config := node.PodControllerConfig{
		PodClient:                 client.CoreV1(),
		Provider:                  pods,
		EventRecorder:             newEventRecorder(ctx, client, nodeName),
		PodInformer:               start(ctx, coreinformers.NewFilteredPodInformer(client, all, resyncPeriod, byNamespace(), onThisNode), corelisters.NewPodLister),
		ConfigMapInformer:         start(ctx, coreinformers.NewConfigMapInformer(client, all, resyncPeriod, byNamespace()), corelisters.NewConfigMapLister),
		SecretInformer:            start(ctx, coreinformers.NewSecretInformer(client, all, resyncPeriod, byNamespace()), corelisters.NewSecretLister),
		ServiceInformer:           start(ctx, coreinformers.NewServiceInformer(client, all, resyncPeriod, byNamespace()), corelisters.NewServiceLister),
		SkipDownwardAPIResolution: true,
	}
	pods.listers = listers{ConfigMaps: config.ConfigMapInformer.Lister(), Secrets: config.SecretInformer.Lister()}
	return node.NewPodController(config)
}

func newEventRecorder(ctx context.Context, client kubernetes.Interface, nodeName string) record.EventRecorder {
	events := record.NewBroadcaster(record.WithContext(ctx))
	events.StartRecordingToSink(&typedcorev1.EventSinkImpl{Interface: client.CoreV1().Events(metav1.NamespaceAll)})
	return events.NewRecorder(scheme.Scheme, corev1.EventSource{Component: "kubelet", Host: nodeName})
}

// runningInformer is an informer with its lister, in the form that Virtual Kubelet takes.
type runningInformer[L any] struct {
	informer cache.SharedIndexInformer
	lister   L
}

func (r runningInformer[L]) Informer() cache.SharedIndexInformer { return r.informer }
func (r runningInformer[L]) Lister() L                           { return r.lister }

func start[L any](ctx context.Context, informer cache.SharedIndexInformer, newLister func(cache.Indexer) L) runningInformer[L] {
	go informer.RunWithContext(ctx)
	return runningInformer[L]{informer, newLister(informer.GetIndexer())}
}

// kubeletAPI serves `kubectl exec`, `attach`, `logs` and `port-forward`.
func kubeletAPI(pods *provider) http.Handler {
	routes := api.PodHandler(api.PodHandlerConfig{
		RunInContainer:        pods.RunInContainer,
		AttachToContainer:     pods.AttachToContainer,
		GetContainerLogs:      pods.GetContainerLogs,
		PortForward:           pods.PortForward,
		GetPodsFromKubernetes: pods.GetPods,
	}, false)
	return http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		// A kubelet ignores a request for standard error beside a terminal. Virtual Kubelet would refuse it.
		if query := request.URL.Query(); query.Get("tty") == "1" && query.Get("error") == "1" {
			query.Del("error")
			request.URL.RawQuery = query.Encode()
		}
		routes.ServeHTTP(response, request)
	})
}
