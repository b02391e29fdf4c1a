package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/utils/ptr"
)

// Tokens are not renewed, so they last longer than any test.
const tokenSeconds int64 = 24 * 60 * 60

// contents maps the paths of a volume's files to their text.
type contents map[string]string

// listers has the cached objects from which volumes are built.
type listers struct {
	ConfigMaps corelisters.ConfigMapLister
	Secrets    corelisters.SecretLister
}

// volumes keeps the volumes of one pod up to date, each in a sub-folder with its name.
type volumes struct {
	folder  string
	pod     *corev1.Pod
	client  kubernetes.Interface
	listers listers

	mutex   sync.Mutex
	token   string
	written map[string]contents
}

// sync writes the volumes that have changed. It fails while a required object or key is missing.
func (v *volumes) sync() error {
	v.mutex.Lock()
	defer v.mutex.Unlock()
	for _, volume := range v.pod.Spec.Volumes {
		if err := v.syncVolume(volume); err != nil {
			return fmt.Errorf("volume %s: %w", volume.Name, err)
		}
	}
	return nil
}

func (v *volumes) syncVolume(volume corev1.Volume) error {
	folder := filepath.Join(v.folder, volume.Name)
	if volume.HostPath != nil || volume.PersistentVolumeClaim != nil {
		return v.linkHostPath(volume, folder)
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	if volume.EmptyDir != nil {
		return os.Chmod(folder, 0o777)
	}
	sources, mode := projectionsOf(volume)
	if mode == nil {
		return errors.New("this type of volume is not supported")
	}
	files := contents{}
	for _, source := range sources {
		if err := v.project(source, files); err != nil {
			return err
		}
	}
	if old, exists := v.written[volume.Name]; exists && maps.Equal(old, files) {
		return nil
	}
	if err := v.replace(folder, files, os.FileMode(*mode)); err != nil {
		return err
	}
	v.written[volume.Name] = files
	return nil
}

func (v *volumes) linkHostPath(volume corev1.Volume, link string) error {
	if _, err := os.Lstat(link); err == nil {
		return nil
	}
	source, err := v.findHostPath(volume)
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(v.folder, 0o755), os.Symlink(source, link))
}

// findHostPath returns the path of a hostPath volume, or of the PersistentVolume of a claim.
func (v *volumes) findHostPath(volume corev1.Volume) (string, error) {
	if volume.HostPath != nil {
		return volume.HostPath.Path, nil
	}
	core, ctx := v.client.CoreV1(), context.Background()
	claim, err := core.PersistentVolumeClaims(v.pod.Namespace).Get(ctx, volume.PersistentVolumeClaim.ClaimName, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	bound, err := core.PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	if bound.Spec.HostPath == nil {
		return "", errors.New("only a PersistentVolume with a hostPath is supported")
	}
	return bound.Spec.HostPath.Path, nil
}

func projectionsOf(volume corev1.Volume) ([]corev1.VolumeProjection, *int32) {
	if from := volume.Projected; from != nil {
		return from.Sources, from.DefaultMode
	}
	if from := volume.ConfigMap; from != nil {
		source := corev1.ConfigMapProjection{Items: from.Items, Optional: from.Optional}
		source.Name = from.Name
		return []corev1.VolumeProjection{{ConfigMap: &source}}, from.DefaultMode
	}
	if from := volume.Secret; from != nil {
		source := corev1.SecretProjection{Items: from.Items, Optional: from.Optional}
		source.Name = from.SecretName
		return []corev1.VolumeProjection{{Secret: &source}}, from.DefaultMode
	}
	return nil, nil
}

func (v *volumes) project(source corev1.VolumeProjection, into contents) error {
	switch {
	case source.ConfigMap != nil:
		object, err := v.listers.ConfigMaps.ConfigMaps(v.pod.Namespace).Get(source.ConfigMap.Name)
		if err == nil {
			err = copyItems(object.Data, source.ConfigMap.Items, into)
		}
		return unlessOptional(err, source.ConfigMap.Optional)
	case source.Secret != nil:
		object, err := v.listers.Secrets.Secrets(v.pod.Namespace).Get(source.Secret.Name)
		if err == nil {
			err = copyItems(object.Data, source.Secret.Items, into)
		}
		return unlessOptional(err, source.Secret.Optional)
	case source.DownwardAPI != nil:
		for _, item := range source.DownwardAPI.Items {
			if item.FieldRef != nil {
				into[item.Path] = fieldOf(v.pod, item.FieldRef.FieldPath)
			}
		}
		return nil
	case source.ServiceAccountToken != nil:
		err := v.requestToken()
		into[source.ServiceAccountToken.Path] = v.token
		return err
	}
	return errors.New("this type of projection is not supported")
}

func unlessOptional(err error, optional *bool) error {
	if ptr.Deref(optional, false) {
		return nil
	}
	return err
}

func copyItems[Value string | []byte](data map[string]Value, items []corev1.KeyToPath, into contents) (err error) {
	if len(items) == 0 {
		for key, value := range data {
			into[key] = string(value)
		}
	}
	for _, item := range items {
		if value, exists := data[item.Key]; exists {
			into[item.Path] = string(value)
		} else {
			err = fmt.Errorf("key %s does not exist", item.Key)
		}
	}
	return err
}

func (v *volumes) requestToken() error {
	if v.token != "" {
		return nil
	}
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{
		ExpirationSeconds: ptr.To(tokenSeconds),
		BoundObjectRef:    &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: v.pod.Name, UID: v.pod.UID},
	}}
	accounts := v.client.CoreV1().ServiceAccounts(v.pod.Namespace)
	response, err := accounts.CreateToken(context.Background(), v.pod.Spec.ServiceAccountName, request, metav1.CreateOptions{})
	if err == nil {
		v.token = response.Status.Token
	}
	return err
}

// replace changes all files at once, as a kubelet does: each is a link into `..data`, which is a link to the current version.
func (v *volumes) replace(folder string, files contents, mode os.FileMode) error {
	version, err := os.MkdirTemp(folder, "..version")
	if err != nil {
		return err
	}
	group := 0
	if security := v.pod.Spec.SecurityContext; security != nil && security.FSGroup != nil {
		group, mode = int(*security.FSGroup), mode|0o440
	}
	for name, text := range files {
		file := filepath.Join(version, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), mode), os.Chown(file, 0, group))
		top, _, _ := strings.Cut(name, "/")
		if linkErr := os.Symlink("..data/"+top, filepath.Join(folder, top)); !errors.Is(linkErr, os.ErrExist) {
			err = errors.Join(err, linkErr)
		}
	}
	if err != nil {
		return err
	}
	next := filepath.Join(folder, "..data_tmp")
	return errors.Join(os.Chmod(version, 0o755), os.Symlink(filepath.Base(version), next), os.Rename(next, filepath.Join(folder, "..data")))
}
