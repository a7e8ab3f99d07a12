package scheduleactor

import (
	"cmp"
	"context"
	"io"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/recipe"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/outbound/fetch"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of the start of a job.
const (
	downloadTries  = 3
	downloadPause  = 2 * time.Second
	downloadWithin = 15 * time.Minute // for all tries
	startWithin    = downloadWithin + 5*time.Minute

	// Slow downloads must leave passes for other schedules, and starts for other tenants.
	startsMax       = passesMax / 2
	tenantStartsMax = startsMax / 4
)

// Jobs starts the table jobs of schedules. All exported fields are needed. Its methods use the
// tenant of their context.
type Jobs struct {
	Recipes     *recipe.Store
	Batches     *batch.Batches
	Files       *file.Library
	Fetcher     *fetch.Fetcher
	CallbackURL func(url string) error // refuses a URL that the node may not call
	Gate        func() error           // refuses while a node does not know jobs

	mu       sync.Mutex
	starts   int
	byTenant map[string]int
}

// check refuses a job whose runs could only fail.
func (j *Jobs) check(ctx context.Context, job *schedule.Job) error {
	if err := cmp.Or(j.Gate(), job.URLs().MayRead(tenant.From(ctx))); err != nil {
		return err
	}
	if job.CallbackURL != "" {
		if err := j.CallbackURL(job.CallbackURL); err != nil {
			return err
		}
	}
	if _, err := j.Recipes.Table(ctx, job.Recipe); err != nil {
		return err
	}
	if job.DataURL != "" {
		return j.Fetcher.Admit(job.DataURL)
	}
	in, err := j.Files.Get(ctx, tenant.Own(ctx, job.InputFileID))
	if fault.KindOf(err) == fault.NotFound || err == nil && in.Purpose != file.PurposeBatch {
		return fault.New(fault.Invalid, "schedule.create", "job.input_file_id",
			"is %.80q, which is not an uploaded file", job.InputFileID).
			WithRemedy("upload the table with the purpose %q", file.PurposeBatch)
	}
	return err
}

// start creates the batch of a run, and returns its local id. The ids of the batch and of its
// download follow from the run, so a repetition on any node creates nothing new.
func (j *Jobs) start(ctx context.Context, plan *schedule.Plan, r *schedule.Run) (string, error) {
	if !j.countStart(tenant.From(ctx), 1) {
		return "", fault.New(fault.Overloaded, "schedule.run", plan.Name, "the node is starting too many jobs")
	}
	defer j.countStart(tenant.From(ctx), -1)
	key := "schedule " + r.Task
	id := tenant.Own(ctx, batch.IDOf(key))
	if _, err := j.Batches.Get(ctx, id); fault.KindOf(err) != fault.NotFound {
		return tenant.Bare(id), err
	}
	failure := j.create(ctx, id, key, plan, r)
	if failure == nil || fault.KindOf(failure).Retryable() {
		return tenant.Bare(id), failure
	}
	if _, err := j.Batches.Get(ctx, id); fault.KindOf(err) != fault.NotFound { // The previous owner has created it.
		return tenant.Bare(id), err
	}
	return "", cmp.Or(j.Files.DeleteInner(ctx, key), failure)
}

// countStart adds 1 or -1 to the starts in progress, unless that exceeds a limit.
func (j *Jobs) countStart(tenantName string, n int) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.starts+n > startsMax || j.byTenant[tenantName]+n > tenantStartsMax {
		return false
	}
	if j.byTenant == nil {
		j.byTenant = map[string]int{}
	}
	j.starts += n
	if j.byTenant[tenantName] += n; j.byTenant[tenantName] == 0 {
		delete(j.byTenant, tenantName)
	}
	return true
}

func (j *Jobs) create(ctx context.Context, id, key string, plan *schedule.Plan, r *schedule.Run) error {
	job := plan.Job
	t, err := j.Recipes.Table(ctx, job.Recipe)
	if err != nil {
		return err
	}
	h := &batch.Header{InputFile: tenant.Own(ctx, job.InputFileID), Table: t, CallbackURL: job.CallbackURL, Metadata: map[string]string{
		"name": plan.Name, "recipe": job.Recipe,
		schedule.MetaSchedule: plan.Name, schedule.MetaPlanned: r.Planned.UTC().Format(time.RFC3339)}}
	if job.DataURL != "" {
		name, charset := fetch.Describe(job.DataURL)
		t.Encoding = cmp.Or(charset, t.Encoding)
		if h.InputFile, err = j.download(ctx, key, name, job.DataURL); err != nil {
			return err
		}
	}
	if err = h.Validate(); err == nil {
		_, err = j.Batches.Create(ctx, id, h)
	}
	return err
}

// download stores the data of a URL as a file, and returns its id. A failure of the URL or of the
// quota is final after downloadTries, so that the run shows it and later runs are not held up.
func (j *Jobs) download(ctx context.Context, key, name, url string) (string, error) {
	fetching, cancel := context.WithTimeout(ctx, downloadWithin)
	defer cancel()
	for try := 1; ; try++ {
		source := &urlReader{open: func() (io.ReadCloser, error) { return j.Fetcher.Open(fetching, url) }}
		in, err := j.Files.PutFirst(ctx, key, file.PutOptions{Filename: name, Purpose: file.PurposeBatch}, source)
		source.close()
		if err == nil || source.err == nil && fault.KindOf(err) != fault.Overloaded {
			return in.ID, err
		}
		if err = cmp.Or(source.err, err); try == downloadTries || !fault.KindOf(err).Retryable() {
			return "", fault.New(fault.Refused, "schedule.run", "", "the table was not downloaded: %s", fault.Plain(err)).
				WithRemedy("%s", cmp.Or(fault.RemedyOf(err), "check the URL"))
		}
		select {
		case <-time.After(downloadPause):
		case <-fetching.Done():
		}
	}
}

// urlReader opens its URL at the first Read, and keeps the error of the URL.
type urlReader struct {
	open func() (io.ReadCloser, error)
	body io.ReadCloser
	err  error
}

// Read implements io.Reader.
func (r *urlReader) Read(b []byte) (int, error) {
	if r.body == nil && r.err == nil {
		r.body, r.err = r.open()
	}
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.body.Read(b)
	if err != io.EOF {
		r.err = err
	}
	return n, err
}

func (r *urlReader) close() {
	if r.body != nil {
		_ = r.body.Close() // It was only read.
	}
}

// ended reports whether the newest run of a job has ended. The id is qualified.
func (j *Jobs) ended(ctx context.Context, id string) (bool, error) {
	newest, err := j.Batches.Newest(ctx, id)
	return newest.State.Phase.Final(), err
}
