package ocr

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Files that are under way at once. With a model there are more, so that its engines can batch the
// pages of short documents.
const (
	filesMax          = 4
	filesWithModelMax = 32
)

// Reader reads documents.
type Reader struct {
	Encoding string // of text files; "": it is detected
	Model    string // that reads images; "": scanned pages stay unread
	Client   *client.Client
	Priority *task.Priority
	Warn     func(warning string) // is called once, if the tasks may wait for long

	warned sync.Once
}

// Result is one file.
type Result struct {
	document.Document
	Err error // why the file cannot be read; the other fields are then empty

	SHA256     []byte // of the file as it was read
	Recognized []int  // indexes of the pages whose text is from the model
	Reused     int    // of Recognized: an earlier run or an equal file has submitted their tasks
	Failed     []int  // indexes of the pages whose recognition has failed
	Scans      int    // pages that are unread because there is no model
	Usage      Usage
}

// Usage is what the tasks have used that this run has submitted.
type Usage struct {
	InputTokens, OutputTokens int
	Cost                      float64
}

// ReadAll calls each for all files, in their order. A file that cannot be read has Result.Err, and
// the others continue. An error of the cluster or of each ends ReadAll.
func (r *Reader) ReadAll(ctx context.Context, paths []string, each func(index int, result Result) error) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	window := filesMax
	if r.Model != "" {
		window = filesWithModelMax
	}
	var results []chan Result // of the files from index on that are under way
	for index := range paths {
		for len(results) < min(window, len(paths)-index) {
			path, done := paths[index+len(results)], make(chan Result, 1)
			results = append(results, done)
			running.Go(func() {
				result, err := r.read(ctx, path)
				if err != nil {
					cancel(err)
				}
				done <- result
			})
		}
		result := <-results[0]
		if results = results[1:]; ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := each(index, result); err != nil {
			return err
		}
	}
	return nil
}

// pageTask is the task that recognizes a page.
type pageTask struct {
	id      string
	existed bool
	text    *string // if it had completed already
}

func (r *Reader) read(ctx context.Context, path string) (result Result, err error) {
	file, err := openRegular(path)
	if err != nil {
		return Result{Err: err}, nil
	}
	defer file.Close()
	hash, tasks := sha256.New(), map[int]pageTask{}
	var clusterErr error
	scan := func(index int, draw func() (document.Image, error)) error {
		if r.Model == "" {
			result.Scans++
			return nil
		}
		drawn := true
		t, err := r.start(ctx, hash.Sum(nil), index, func() (document.Image, error) {
			image, err := draw()
			drawn = err == nil
			return image, err
		})
		if tasks[index] = t; drawn {
			clusterErr = err
		}
		return err
	}
	result.Document, err = document.Read(ctx, hashedFile{file, hash}, path, document.Options{Encoding: r.Encoding, Scan: scan})
	switch {
	case clusterErr != nil, fault.KindOf(err) == fault.Unavailable:
		return Result{}, err
	case err != nil:
		return Result{Err: err}, nil
	}
	result.SHA256 = hash.Sum(nil)
	for _, index := range slices.Sorted(maps.Keys(tasks)) {
		if err := r.finish(ctx, tasks[index], index, &result); err != nil {
			return Result{}, err
		}
	}
	return result, nil
}

// openRegular refuses pipes and devices, which could block for ever.
func openRegular(path string) (file *os.File, err error) {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return nil, fault.New(fault.Invalid, "document.open", "", "it is no regular file")
	}
	if err == nil {
		file, err = os.Open(path)
	}
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		err = fault.New(fault.Invalid, "document.open", "", "it cannot be opened: %w", cause.Err)
	}
	return file, err
}

// hashedFile hashes what is read, so that the hash fits the pages also if the file changes.
// document.Read reads the whole file before it calls Scan.
type hashedFile struct {
	file *os.File
	hash io.Writer
}

// Read implements io.Reader.
func (h hashedFile) Read(b []byte) (int, error) { return io.TeeReader(h.file, h.hash).Read(b) }

// Stat lets document.Read refuse a large file at once.
func (h hashedFile) Stat() (fs.FileInfo, error) { return h.file.Stat() }

// start finds the task of a page, or submits one. It passes over the tasks that have ended without
// a complete text, so that each run tries such a page once more.
func (r *Reader) start(ctx context.Context, fileHash []byte, index int, draw func() (document.Image, error)) (pageTask, error) {
	for try := 1; ; try++ {
		id := taskID(r.Model, fileHash, index, try)
		t, err := r.Client.Get(ctx, id)
		switch {
		case fault.KindOf(err) == fault.NotFound:
			image, err := draw()
			if err != nil {
				return pageTask{}, err
			}
			return r.submit(ctx, id, image)
		case err != nil:
			return pageTask{}, err
		case !t.State.Final():
			return pageTask{id: id, existed: true}, nil
		}
		if text, failure := outcomeOf(t); failure == "" {
			return pageTask{id: id, existed: true, text: &text}, nil
		}
	}
}

func (r *Reader) submit(ctx context.Context, id string, image document.Image) (pageTask, error) {
	spec := &task.Spec{ID: id, Model: r.Model, Request: requestFor(r.Model, image), Priority: r.Priority}
	submitted, err := r.Client.Submit(ctx, spec)
	if fault.KindOf(err) == fault.Conflict { // Another command has just submitted it, with another priority.
		return pageTask{id: id, existed: true}, nil
	}
	if kind := fault.KindOf(err); kind == fault.Invalid || kind == fault.NotFound { // The request varies only in its model.
		cause := fault.Plain(err)
		if problem, ok := errors.AsType[*wire.Problem](err); ok {
			cause = problem.Detail
		}
		return pageTask{}, fault.New(fault.Invalid, "ocr.submit", "--ocr-model", "cannot be used: %s", cause).
			WithRemedy("name a served model that reads images: see autoglm model list")
	}
	if submitted.Warning != "" {
		r.warned.Do(func() { r.Warn(submitted.Warning) })
	}
	return pageTask{id: id, existed: submitted.Existed}, err
}

// finish waits for the task of a page, and puts its text or its failure into the page.
func (r *Reader) finish(ctx context.Context, t pageTask, index int, result *Result) error {
	page := &result.Pages[index]
	var text, failure string
	if t.text != nil {
		text = *t.text
	} else {
		ended, err := r.Client.Wait(ctx, t.id, 0)
		if err != nil {
			return err
		}
		if text, failure = outcomeOf(ended); !t.existed {
			result.Usage.add(ended.Usage)
		}
	}
	switch {
	case failure != "":
		page.Unread = failure
		result.Failed = append(result.Failed, index)
	case text == "": // Models also answer so when they cannot read a page, so it does not count as blank.
		page.Unread = "the model found no text"
	default:
		page.Text, page.Unread = text, ""
		if result.Recognized = append(result.Recognized, index); t.existed {
			result.Reused++
		}
	}
	return nil
}

func (u *Usage) add(more wire.Usage) {
	u.InputTokens, u.OutputTokens, u.Cost = u.InputTokens+more.PromptTokens, u.OutputTokens+more.CompletionTokens, u.Cost+more.Cost
}
