// Command start runs an image on a Docker network with Testcontainers' MinIO module, and
// immediately stores and reads an object.
package main

import (
	"context"
	"errors"
	"io"
	"log"
	"os"
	"strings"

	client "github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/minio"
	"github.com/testcontainers/testcontainers-go/network"
)

func main() {
	ctx := context.Background()
	container, err := minio.Run(ctx, os.Args[1], network.WithNetworkName(nil, os.Args[2]))
	if err == nil {
		err = use(ctx, container)
	}
	if err := errors.Join(err, testcontainers.TerminateContainer(container)); err != nil {
		log.Fatal(err)
	}
}

func use(ctx context.Context, container *minio.MinioContainer) error {
	addr, err := container.ConnectionString(ctx)
	if err != nil {
		return err
	}

	c, err := client.New(addr, &client.Options{Creds: credentials.NewStaticV4(container.Username, container.Password, "")})
	if err != nil {
		return err
	}
	if err := c.MakeBucket(ctx, "test", client.MakeBucketOptions{}); err != nil {
		return err
	}

	content := strings.NewReader("stored and read")
	if _, err := c.PutObject(ctx, "test", "k", content, content.Size(), client.PutObjectOptions{}); err != nil {
		return err
	}

	object, err := c.GetObject(ctx, "test", "k", client.GetObjectOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }() // the object was only read
	_, err = io.Copy(os.Stdout, object)
	return err
}
