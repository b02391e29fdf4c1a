package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/virtual-kubelet/virtual-kubelet/errdefs"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// provider runs the pods that Virtual Kubelet passes to it.
type provider struct {
	folder      string
	hostIPs     []string
	nameServers []string
	network     *network
	imageFolder string
	// apiVariables are the environment variables with the API server's address.
	apiVariables []string
	client       kubernetes.Interface
	listers      listers

	mutex  sync.Mutex
	pods   map[string]*pod
	notify func(*corev1.Pod)
}

// pod is a pod that runs, or that has ended and is not deleted yet.
type pod struct {
	mutex      sync.Mutex
	object     *corev1.Pod
	number     int
	box        *sandbox
	containers []*container
	isDeleted  bool
	hasEnded   bool
}

func keyOf(namespace, name string) string { return namespace + "/" + name }

func (p *provider) find(namespace, name string) (*pod, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	found, ok := p.pods[keyOf(namespace, name)]
	if !ok {
		return nil, errdefs.NotFoundf("pod %s/%s does not run here", namespace, name)
	}
	return found, nil
}

// CreatePod starts the containers of a pod.
func (p *provider) CreatePod(_ context.Context, object *corev1.Pod) error {
	made := &pod{object: object.DeepCopy()}
	if len(object.Spec.InitContainers) > 0 {
		return errdefs.InvalidInput("init containers are not supported")
	}
	addresses := p.hostIPs
	if !object.Spec.HostNetwork {
		number, err := p.network.reserve()
		if err != nil {
			return err
		}
		made.number = number
		addresses = p.network.addresses(number)
	}
	if err := p.openSandbox(made); err != nil {
		p.release(made)
		return err
	}
	now := metav1.Now()
	made.object.Status = corev1.PodStatus{StartTime: &now, HostIP: p.hostIPs[0], PodIP: addresses[0]}
	for _, address := range p.hostIPs {
		made.object.Status.HostIPs = append(made.object.Status.HostIPs, corev1.HostIP{IP: address})
	}
	for _, address := range addresses {
		made.object.Status.PodIPs = append(made.object.Status.PodIPs, corev1.PodIP{IP: address})
	}
	podVolumes := &volumes{
		folder:  filepath.Join(p.folder, string(object.UID)),
		pod:     made.object.DeepCopy(),
		client:  p.client,
		listers: p.listers,
		written: map[string]contents{},
	}
	for _, spec := range object.Spec.Containers {
		unpacked, err := findImage(p.imageFolder, spec.Image)
		if err != nil {
			p.release(made)
			return err
		}
		made.containers = append(made.containers, &container{
			spec:         spec,
			image:        unpacked,
			volumes:      podVolumes,
			apiVariables: p.apiVariables,
			policy:       object.Spec.RestartPolicy,
			box:          made.box,
			pod:          made.object.DeepCopy(),
			logFile:      logFileOf(p.folder, object, spec.Name),
			changed:      func() { p.report(made) },
			done:         make(chan struct{}),
			status: corev1.ContainerStatus{
				Name: spec.Name, Image: spec.Image, ImageID: spec.Image,
				State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}},
			},
		})
	}
	p.mutex.Lock()
	p.pods[keyOf(object.Namespace, object.Name)] = made
	p.mutex.Unlock()
	for _, each := range made.containers {
		go each.run()
	}
	return nil
}

func (p *provider) openSandbox(made *pod) error {
	hostname := made.object.Spec.Hostname
	if hostname == "" {
		hostname = made.object.Name
	}
	resolvConf := filepath.Join(p.folder, fmt.Sprintf("%s_%s.resolv.conf", made.object.Namespace, made.object.Name))
	text := ""
	for _, server := range p.nameServers {
		text += "nameserver " + server + "\n"
	}
	text += fmt.Sprintf("search %s.svc.cluster.local svc.cluster.local cluster.local\n", made.object.Namespace)
	text += "options ndots:5 timeout:2 attempts:2\n"
	if err := os.WriteFile(resolvConf, []byte(text), 0o644); err != nil {
		return err
	}
	box, err := newSandbox(hostname, resolvConf, made.object.Spec.HostNetwork)
	if err != nil {
		return err
	}
	made.box = box
	if made.object.Spec.HostNetwork {
		return nil
	}
	return p.network.connect(made.number, box.pid())
}

func (p *provider) release(ended *pod) {
	if ended.box != nil {
		ended.box.close()
	}
	if ended.number != 0 {
		p.network.release(ended.number)
	}
}

// report sends the status of a pod to the API server. One that is being deleted is reported only after it has ended: Virtual Kubelet may
// then delete it, and a new pod may have its name.
func (p *provider) report(changed *pod) {
	changed.mutex.Lock()
	defer changed.mutex.Unlock()
	if changed.isDeleted && !changed.hasEnded {
		return
	}
	changed.object.Status = statusOf(changed)
	p.mutex.Lock()
	notify := p.notify
	p.mutex.Unlock()
	notify(changed.object.DeepCopy())
}

func statusOf(of *pod) corev1.PodStatus {
	status := *of.object.Status.DeepCopy()
	status.ContainerStatuses = nil
	isReady, hasEnded, hasFailed := true, true, false
	for _, each := range of.containers {
		current := each.currentStatus()
		status.ContainerStatuses = append(status.ContainerStatuses, current)
		isReady = isReady && current.Ready
		terminated := current.State.Terminated
		hasEnded = hasEnded && terminated != nil
		hasFailed = hasFailed || (terminated != nil && terminated.ExitCode != 0)
	}
	switch {
	case hasEnded && hasFailed:
		status.Phase = corev1.PodFailed
	case hasEnded:
		status.Phase = corev1.PodSucceeded
	default:
		status.Phase = corev1.PodRunning
		for _, each := range status.ContainerStatuses {
			if each.State.Waiting != nil && each.RestartCount == 0 {
				status.Phase = corev1.PodPending
			}
		}
	}
	status.Conditions = []corev1.PodCondition{
		condition(status.Conditions, corev1.PodScheduled, true),
		condition(status.Conditions, corev1.PodInitialized, true),
		condition(status.Conditions, corev1.ContainersReady, isReady),
		condition(status.Conditions, corev1.PodReady, isReady),
	}
	return status
}

func condition(known []corev1.PodCondition, kind corev1.PodConditionType, isTrue bool) corev1.PodCondition {
	status := corev1.ConditionFalse
	if isTrue {
		status = corev1.ConditionTrue
	}
	for _, each := range known {
		if each.Type == kind && each.Status == status {
			return each
		}
	}
	return corev1.PodCondition{Type: kind, Status: status, LastTransitionTime: metav1.Now()}
}

// UpdatePod takes over what may change in a running pod, such as its labels.
func (p *provider) UpdatePod(_ context.Context, object *corev1.Pod) error {
	found, err := p.find(object.Namespace, object.Name)
	if err != nil {
		return err
	}
	found.mutex.Lock()
	defer found.mutex.Unlock()
	status := found.object.Status
	found.object = object.DeepCopy()
	found.object.Status = status
	return nil
}

// DeletePod ends a pod within its grace period, without waiting for that.
func (p *provider) DeletePod(_ context.Context, object *corev1.Pod) error {
	found, err := p.find(object.Namespace, object.Name)
	if err != nil {
		return err
	}
	found.mutex.Lock()
	isFirst := !found.isDeleted
	found.isDeleted = true
	found.object.DeletionTimestamp = object.DeletionTimestamp
	found.object.DeletionGracePeriodSeconds = object.DeletionGracePeriodSeconds
	found.mutex.Unlock()
	if !isFirst {
		return nil
	}
	grace := 30 * time.Second
	if seconds := object.DeletionGracePeriodSeconds; seconds != nil {
		grace = time.Duration(*seconds) * time.Second
	}
	go p.end(found, grace)
	return nil
}

func (p *provider) end(ended *pod, grace time.Duration) {
	var all sync.WaitGroup
	for _, each := range ended.containers {
		all.Go(func() { each.stop(grace) })
	}
	all.Wait()
	p.mutex.Lock()
	delete(p.pods, keyOf(ended.object.Namespace, ended.object.Name))
	p.mutex.Unlock()
	p.release(ended)
	ended.mutex.Lock()
	ended.hasEnded = true
	ended.mutex.Unlock()
	p.report(ended)
	p.remove(ended)
}

// remove deletes an ended pod from the API server. If that fails, Virtual Kubelet deletes the pod at the end of its grace period.
func (p *provider) remove(ended *pod) {
	ended.mutex.Lock()
	namespace, name, uid := ended.object.Namespace, ended.object.Name, ended.object.UID
	ended.mutex.Unlock()
	options := metav1.NewDeleteOptions(0)
	options.Preconditions = &metav1.Preconditions{UID: &uid}
	_ = p.client.CoreV1().Pods(namespace).Delete(context.Background(), name, *options)
}

// close ends all pods at once: the node is gone.
func (p *provider) close() {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for _, each := range p.pods {
		each.box.close()
	}
}

// GetPod returns a pod with its status.
func (p *provider) GetPod(_ context.Context, namespace, name string) (*corev1.Pod, error) {
	found, err := p.find(namespace, name)
	if err != nil {
		return nil, err
	}
	found.mutex.Lock()
	defer found.mutex.Unlock()
	return found.object.DeepCopy(), nil
}

// GetPodStatus returns the status of a pod.
func (p *provider) GetPodStatus(ctx context.Context, namespace, name string) (*corev1.PodStatus, error) {
	found, err := p.GetPod(ctx, namespace, name)
	if err != nil {
		return nil, err
	}
	return &found.Status, nil
}

// GetPods returns all pods that run here.
func (p *provider) GetPods(context.Context) ([]*corev1.Pod, error) {
	p.mutex.Lock()
	running := make([]*pod, 0, len(p.pods))
	for _, each := range p.pods {
		running = append(running, each)
	}
	p.mutex.Unlock()
	found := make([]*corev1.Pod, 0, len(running))
	for _, each := range running {
		each.mutex.Lock()
		found = append(found, each.object.DeepCopy())
		each.mutex.Unlock()
	}
	return found, nil
}

// NotifyPods registers the function that sends a status to the API server.
func (p *provider) NotifyPods(_ context.Context, notify func(*corev1.Pod)) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.notify = notify
}
