// Traffic for bench-network.
//
//	traffic serve              answers HTTP on port 80, finishes its requests on SIGTERM, and discards TCP on port 9
//	traffic ask RATE URL...    asks the URLs in turn, a connection each, until its input ends; prints "LOST ALL"
//	traffic pour HOST SECONDS  sends to port 9; prints Mbit/s
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

func main() {
	switch os.Args[1] {
	case "serve":
		serve()
	case "ask":
		ask(must(strconv.Atoi(os.Args[2])), os.Args[3:])
	case "pour":
		pour(os.Args[2], must(strconv.Atoi(os.Args[3])))
	}
}

func must[Value any](value Value, err error) Value {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func serve() {
	stopped, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	sink := must(net.Listen("tcp", ":9"))
	go func() {
		for {
			go io.CopyBuffer(struct{ io.Writer }{io.Discard}, must(sink.Accept()), make([]byte, 1<<18))
		}
	}()
	server := http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go server.Serve(must(net.Listen("tcp", ":80")))
	<-stopped.Done()
	server.Shutdown(context.Background())
}

func ask(rate int, urls []string) {
	var isOver atomic.Bool
	var lost atomic.Int64
	var requests sync.WaitGroup
	go func() { io.Copy(io.Discard, os.Stdin); isOver.Store(true) }()
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	began, count := time.Now(), 0
	for ; !isOver.Load(); count++ {
		time.Sleep(time.Until(began.Add(time.Duration(count) * time.Second / time.Duration(rate))))
		requests.Add(1)
		go func(url string) {
			defer requests.Done()
			if reply, err := client.Get(url); err == nil {
				reply.Body.Close()
			} else if lost.Add(1) <= 10 {
				log.Print(err)
			}
		}(urls[count%len(urls)])
	}
	requests.Wait()
	fmt.Println(lost.Load(), count)
}

func pour(host string, seconds int) {
	connection := must(net.DialTimeout("tcp", host+":9", 2*time.Second))
	block, began, sent := make([]byte, 1<<18), time.Now(), 0
	for time.Since(began) < time.Duration(seconds)*time.Second {
		sent += must(connection.Write(block))
	}
	fmt.Printf("%.0f\n", float64(sent)*8/1e6/time.Since(began).Seconds())
}
