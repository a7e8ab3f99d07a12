package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// examples are the examples in the help of each command, by its path without the program's name.
var examples = map[string]string{
	"": `
autoglm serve
autoglm submit --prompt 'Convert to ISO 8601: 3 March 2026' --wait`,
	"actor": `
autoglm actor list account
autoglm actor get account alice`,
	"actor get": `
autoglm actor get account alice`,
	"actor history": `
autoglm actor history account alice
autoglm actor history account alice --last 10`,
	"actor list": `
autoglm actor list account
autoglm actor list account --after alice --limit 1000000 > ids`,
	"ask": `
autoglm ask --collection handbook 'How many days of leave do I get?'
autoglm ask --collection handbook 'Who approves travel?' -o json`,
	"audit": `
autoglm audit --limit 50
autoglm audit --tenant acme -o json`,
	"backup": `
autoglm backup /backups/monday
autoglm backup /backups/last --data-dir /var/lib/autoglm/data`,
	"backups": `
autoglm backups
autoglm backups 's3://my-bucket/autoglm?region=eu-central-1'`,
	"batch": `
autoglm batch create requests.jsonl --wait
autoglm batch results batch_1f0c --out answers.jsonl --errors failed.jsonl`,
	"batch budget": `
autoglm batch budget batch_1f0c '20 USD'
autoglm batch budget batch_1f0c none`,
	"batch cancel": `
autoglm batch cancel batch_1f0c`,
	"batch create": `
autoglm batch create requests.jsonl --wait
autoglm batch create tasks.jsonl --endpoint /v1/tasks --window 48h --priority low`,
	"batch get": `
autoglm batch get batch_1f0c`,
	"batch list": `
autoglm batch list --limit 100`,
	"batch pause": `
autoglm batch pause batch_1f0c`,
	"batch results": `
autoglm batch results batch_1f0c > answers.jsonl
autoglm batch results batch_1f0c --out answers.jsonl --errors failed.jsonl
autoglm batch results batch_1f0c --format xlsx --out answers.xlsx`,
	"batch resume": `
autoglm batch resume batch_1f0c`,
	"batch retry": `
autoglm batch retry batch_1f0c --window 12h`,
	"batch watch": `
autoglm batch watch batch_1f0c`,
	"bench": `
autoglm bench --only submit-1,submit-32
autoglm bench --nodes 3 --only failover --kills 10
autoglm bench --only ramp --engine http://gpu:8000/v1
autoglm bench --only utilisation --engine http://gpu:8000/v1 --prompts prompts.jsonl`,
	"callback-secret": `
autoglm callback-secret --out callback.secret
autoglm callback-secret --tenant acme`,
	"cancel": `
autoglm cancel a1 a2 --reason 'wrong prompt'
autoglm cancel --state pending --model glm-4 --reason 'wrong prompt' --yes`,
	"cluster": `
autoglm cluster status
autoglm cluster events --follow`,
	"cluster drain": `
autoglm cluster drain node-4 --wait
autoglm cluster drain node-4 --undo`,
	"cluster events": `
autoglm cluster events --kind member,trouble
autoglm cluster events --follow`,
	"cluster rolling-restart": `
autoglm cluster rolling-restart --data-dir /tmp/cluster`,
	"cluster shards": `
autoglm cluster shards --server http://b:8080`,
	"cluster status": `
autoglm cluster status
autoglm cluster status --wait && systemctl restart autoglm`,
	"config": `
autoglm config list batch
autoglm config set batch.size_max=64 --note 'larger GPUs'
autoglm config revert 3`,
	"config get": `
autoglm config get batch.size_max`,
	"config history": `
autoglm config history`,
	"config list": `
autoglm config list
autoglm config list retention
autoglm config list --all -o json`,
	"config revert": `
autoglm config revert 3
autoglm config revert 0 --note 'use the configuration files again'`,
	"config set": `
autoglm config set log.level=debug
autoglm config set batch.size_max=64 batch.age_max=50ms --note 'larger GPUs'
autoglm config set task.timeout=5m --unset task.attempts --if-revision 7`,
	"config unset": `
autoglm config unset log.level`,
	"config watch": `
autoglm config watch -o json`,
	"dead": `
autoglm dead list --since 24h
autoglm dead retry --all --kind unavailable --since 6h
autoglm dead retry --all --text invoice --yes`,
	"dead list": `
autoglm dead list --since 24h
autoglm dead list --kind timeout --model glm-4`,
	"dead retry": `
autoglm dead retry a1
autoglm dead retry --all --kind unavailable --since 6h
autoglm dead retry --all --text invoice --yes`,
	"dead show": `
autoglm dead show a1`,
	"delete": `
autoglm delete a1 a2
autoglm delete --state completed --until 30d`,
	"demo": `
autoglm demo
autoglm demo --nodes 3 --out answers.jsonl`,
	"dev": `
autoglm dev
autoglm dev --nodes 3 --engine echo --data-dir /tmp/cluster --http-port 9080
autoglm dev stop node-2 --data-dir /tmp/cluster`,
	"dev add": `
autoglm dev add --data-dir /tmp/cluster`,
	"dev remove": `
autoglm cluster drain node-4 --wait && autoglm dev stop node-4 && autoglm dev remove node-4`,
	"dev restart": `
autoglm dev restart node-2`,
	"dev start": `
autoglm dev start node-2`,
	"dev status": `
autoglm dev status --data-dir /tmp/cluster`,
	"dev stop": `
autoglm dev stop node-2`,
	"doctor": `
autoglm doctor --config /etc/autoglm/autoglm.yaml
autoglm doctor --server https://node-a:8080 --ca-file ca.crt --api-key-file admin.key`,
	"encryption-key": `
autoglm encryption-key new rows.key
AUTOGLM_ENCRYPTION_KEY_FILE=rows.key autoglm serve`,
	"encryption-key info": `
autoglm encryption-key info rows.key`,
	"encryption-key new": `
autoglm encryption-key new rows.key`,
	"encryption-key rotate": `
autoglm encryption-key rotate rows.key`,
	"export": `
autoglm export --out answers.parquet --state completed
autoglm export --batch batch_1f0c --out answers.csv
autoglm export --follow --out results.csv`,
	"get": `
autoglm get a1
autoglm get a1 --wait 1m --answer`,
	"init": `
autoglm init --nodes a,b,c
autoglm init --add-node d
autoglm init --api-names llm.example.com
autoglm init --rotate-gossip-key`,
	"key": `
autoglm key create ci --tenant acme --role submit
autoglm key list
autoglm key rotate abcd1234wxyz --keep-old-for 24h
autoglm key revoke abcd1234wxyz`,
	"key create": `
autoglm key create ci --tenant acme --role submit
autoglm key create nightly --role submit --expires-in 720h --out nightly.key`,
	"key list": `
autoglm key list --tenant acme`,
	"key revoke": `
autoglm key revoke abcd1234wxyz`,
	"key root": `
autoglm key root --out admin.key`,
	"key rotate": `
autoglm key rotate abcd1234wxyz --keep-old-for 24h`,
	"key who": `
autoglm key who --api-key-file admin.key`,
	"list": `
autoglm list --state running
autoglm list --tenant acme --state failed`,
	"man": `
autoglm man /usr/local/share/man/man1`,
	"model": `
autoglm model pull
autoglm model load sentence-transformers/all-MiniLM-L6-v2
autoglm model list`,
	"model pull": `
autoglm model pull
autoglm model pull HuggingFaceTB/SmolLM2-1.7B-Instruct
autoglm model pull unsloth/GLM-4-9B-0414-GGUF:Q4_K_M
autoglm model pull modelscope.cn/models/ZhipuAI/glm-edge-4b-chat-gguf`,
	"model pulled": `
autoglm model pulled`,
	"model remove": `
autoglm model remove HuggingFaceTB/SmolLM2-1.7B-Instruct`,
	"model list": `
autoglm model list`,
	"model load": `
autoglm model load sentence-transformers/all-MiniLM-L6-v2
autoglm model load glm-9b --path /models/glm-9b.gguf --slots 8 --max-tokens 512 --param top_k=20
autoglm model load HuggingFaceTB/SmolLM2-1.7B-Instruct --on-demand
autoglm model load vllm --url http://gpu:8000/v1 --alias fast --node all
autoglm model load zai-org/GLM-4.7-Flash --preset vllm --gpu 0,1 --arg=--gpu-memory-utilization=0.8`,
	"model promote": `
autoglm model promote glm-9b --percent 50
autoglm model promote glm-9b`,
	"model rollback": `
autoglm model rollback glm-9b`,
	"model swap": `
autoglm model swap embedded --path HuggingFaceTB/SmolLM2-1.7B-Instruct
autoglm model swap glm-9b --path /models/glm-9b-0624.gguf --canary 10`,
	"model unload": `
autoglm model unload glm-9b --node all`,
	"quota": `
autoglm quota apply -f quotas.yaml
autoglm quota list`,
	"quota apply": `
autoglm quota apply -f quotas.yaml`,
	"quota delete": `
autoglm quota delete acme`,
	"quota list": `
autoglm quota list`,
	"report": `
autoglm report sales.csv --ask 'Quarterly sales analysis' --out report.html
autoglm report sales.xlsx --ask 'Sales by month' --measure 'price * quantity' --by region --out sales.docx
autoglm report --job batch_1a2b --ask 'What do customers complain about?'
autoglm report --task a1 --out report.html --out report.docx`,
	"restore": `
autoglm restore /backups/monday --data-dir restored
autoglm restore 's3://my-bucket/autoglm/20270104T000002Z-k3x7qa?region=eu-central-1' --data-dir restored`,
	"collection": `
autoglm collection add handbook docs/ policies.pdf
autoglm collection search handbook 'How many days of leave do I have?'`,
	"collection add": `
autoglm collection add handbook docs/ policies.pdf
autoglm collection add tickets tickets.xlsx --text-column Description --title-column Subject`,
	"collection delete": `
autoglm collection delete handbook`,
	"collection list": `
autoglm collection list
autoglm collection list handbook`,
	"collection remove": `
autoglm collection remove handbook policies.pdf docs/old`,
	"collection search": `
autoglm collection search handbook 'How many days of leave do I have?' --limit 3 -o json`,
	"recipe": `
autoglm recipe save clean clean.yaml
autoglm recipe list`,
	"recipe delete": `
autoglm recipe delete clean`,
	"recipe list": `
autoglm recipe list`,
	"recipe save": `
autoglm recipe save clean clean.yaml`,
	"recipe show": `
autoglm recipe show clean > clean.yaml`,
	"results": `
autoglm results --state completed > answers.jsonl
autoglm results --follow --out results.jsonl --resume`,
	"schedule": `
autoglm schedule create nightly '30 2 * * 1-5' --zone Europe/Berlin --prompt 'Summarize the day'
autoglm schedule list`,
	"schedule create": `
autoglm schedule create nightly '30 2 * * 1-5' --zone Europe/Berlin --prompt 'Summarize the day'
autoglm schedule create report @hourly --task report.json --overlap queue --catch-up skip
autoglm schedule create customers @daily --recipe clean --input https://crm.example.net/customers.csv`,
	"schedule delete": `
autoglm schedule delete nightly`,
	"schedule get": `
autoglm schedule get nightly`,
	"schedule list": `
autoglm schedule list`,
	"schedule pause": `
autoglm schedule pause nightly`,
	"schedule resume": `
autoglm schedule resume nightly`,
	"schedule run": `
autoglm schedule run nightly`,
	"serve": `
autoglm serve
autoglm serve --model HuggingFaceTB/SmolLM2-1.7B-Instruct
autoglm serve --data-dir /var/lib/autoglm --engine http://gpu:8000/v1
autoglm serve --model glm-4-9b-q4.gguf --set batch.age_max=20ms
autoglm serve --identity nodes/a --join b:7946,c:7946 --bootstrap-expect 3`,
	"sink": `
autoglm sink create answers file:///srv/results --format parquet
autoglm sink list`,
	"sink create": `
autoglm sink create answers file:///srv/results --format parquet
autoglm sink create db postgres://autoglm@db.internal/results --password-env SINK_PG_PASSWORD
autoglm sink create events kafka://kafka.internal/answers --message-key '{metadata.customer}'`,
	"sink delete": `
autoglm sink delete answers`,
	"sink get": `
autoglm sink get answers`,
	"sink list": `
autoglm sink list --tenant acme`,
	"sink pause": `
autoglm sink pause answers`,
	"sink resume": `
autoglm sink resume answers`,
	"sink watch": `
autoglm sink watch answers`,
	"source": `
autoglm source create orders redis://redis.internal/orders --prompt 'Classify: {text}'
autoglm source list`,
	"source create": `
autoglm source create orders redis://redis.internal/orders --prompt 'Classify: {text}'
autoglm source create jobs rediss://reader@redis.internal/jobs --password-env BROKER_REDIS_PASSWORD --invalid stop`,
	"source delete": `
autoglm source delete orders`,
	"source get": `
autoglm source get orders`,
	"source list": `
autoglm source list --tenant acme`,
	"source pause": `
autoglm source pause orders`,
	"source resume": `
autoglm source resume orders`,
	"status": `
autoglm status
autoglm status --ready --retry-for 0s`,
	"submit": `
autoglm submit --prompt 'Convert to ISO 8601: 3 March 2026' --wait
autoglm submit tasks.jsonl --wait --out results.jsonl
make-tasks | autoglm submit - --priority 7 --metadata job=night`,
	"eval": `
autoglm eval labelled.csv --recipe topics.yaml --truth topic=category
autoglm eval labelled.csv --recipe old.yaml --recipe new.yaml --truth topic=category --sample 200
autoglm eval labelled.csv --recipe topics.yaml --truth topic=category --min-accuracy 0.9 -o json`,
	"table": `
autoglm table customers.csv --ask 'country=Country code of {City}' --out clean.csv
autoglm table customers.csv --ask 'phone_e164=Write {Phone} in E.164 format' --sample 20
autoglm table mails.xlsx --ask 'Classify: {Text}' --columns 'topic; urgency: 1-5' --out done.xlsx
autoglm table mails.csv --ask 'Is this spam? {Text}' --columns 'spam: boolean' --accuracy 0.95
autoglm table mails.csv --ask 'Read: {Text}' --columns 'due: date' --accuracy 0.95 --first-model small
autoglm table shops.csv --ask 'city=City of {Address}' --ask 'state=State of {city}' --save-recipe places.yaml
autoglm table invoices/ --ask 'total=Total of this invoice: {text}' --ocr-model glm-ocr --out totals.csv
autoglm table customers.csv --merge-similar Company --out merged.csv
autoglm table orders.csv --match customers.xlsx --match-on Buyer=Company --match-copy customer_id
autoglm table new.csv --recipe places.yaml --out new.xlsx`,
	"task": `
autoglm task explain a1`,
	"task explain": `
autoglm task explain a1`,
	"usage": `
autoglm usage
autoglm usage --month 2026-01 --by tenant -o csv > invoice.csv
autoglm usage --from 2026-01-01 --to 2026-03-31 --by month,model --tenant acme`,
	"version": `
autoglm version`,
	"watch": `
autoglm watch a1
autoglm watch --every 5s`,
}

// addExamples sets the examples of a command and of those below it.
func addExamples(cmd *cobra.Command) {
	path := strings.TrimSpace(strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()))
	cmd.Example = strings.TrimPrefix(strings.ReplaceAll(examples[path], "\n", "\n  "), "\n")
	for _, sub := range cmd.Commands() {
		addExamples(sub)
	}
}
