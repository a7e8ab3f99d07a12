"""Invariants of the generator, the tokenizer and the GGUF writer: python3 -m unittest test_generator (no torch needed)."""
import datetime
import json
import os
import random
import re
import struct
import tempfile
import unittest
from decimal import Decimal

import jobs
import make_instructions
import make_lists
from make_demo import draw

FORM = {
    "date": r"\d{4}-\d\d-\d\d", "phone": r"\+[1-9]\d{9,13}", "amount": r"\d+\.\d\d", "sentiment": "positive|negative",
    "ticket": "billing|shipping|technical|account|returns", "country": "[A-Z]{2}", "currency": "[A-Z]{3}",
    "boolean": "true|false", "clock": r"[0-2]\d:[0-5]\d", "percent": r"\d(\.\d{1,3})?", "unit": r"\d+(\.\d{1,3})?", "language": "[a-z]{2}",
}


class Generator(unittest.TestCase):
    def test_every_answer_has_its_job_s_form(self):
        r = random.Random(3)
        for job in jobs.JOBS:
            for _ in range(400):
                text, want = jobs.make(r, job)
                if want.startswith("{"):
                    want = json.loads(want)[jobs.JSON_KEY[job]]
                self.assertRegex(want, f"^({FORM[job]})$", text)
                self.assertNotRegex(text, r"[\[\]|]", "spintax left over")

    def test_dates_exist_and_numbers_agree(self):
        r = random.Random(4)
        for _ in range(500):
            datetime.date.fromisoformat(jobs.date(r)[1])
            x, y = jobs.percent(r)
            self.assertEqual(Decimal(re.match(r"[\d.]+", x).group()) / 100, Decimal(y))
            x, y = jobs.phone(r)
            self.assertTrue(y[1:].endswith(re.sub(r"\D", "", x).removeprefix("00")))

    def test_a_seed_names_a_data_set(self):
        one, two = (draw(7, 130) for _ in range(2))
        self.assertEqual(one, two)

    def test_splits_are_apart(self):
        r = random.Random(5)
        for job in jobs.JOBS:
            for split in ("train", "test"):
                for _ in range(100):
                    text, _ = jobs.make(r, job, split)
                    if text not in jobs.listed(job):  # those are all trained on
                        self.assertEqual(jobs.held(text, jobs.TEST_PROMPT), split == "test")
            jobs.make(r, job, "wording")  # ends only if some wording is held out

    def test_lists_are_trained_on_and_never_in_the_test_split(self):
        r = random.Random(7)
        for job in jobs.LISTS:
            prompts = jobs.listed(job)
            self.assertEqual(len(prompts), len(jobs.PHRASINGS[job]) * len(jobs.entries(job, cases=True)), "one prompt stands for two entries")
            for _ in range(300):
                self.assertNotIn(jobs.make(r, job, "test")[0], prompts)
        self.assertEqual(len(jobs.COUNTRIES), 249)
        with open(make_lists.PATH, encoding="utf-8") as f:
            self.assertEqual(f.read(), make_lists.text(), "lists.json is not of this generator: run make_lists.py")
        self.assertEqual(jobs.listed("country")["Country code of Chad"], "TD")

    def test_the_instructions_match_every_prompt(self):
        with open(make_instructions.PATH, encoding="utf-8") as f:
            self.assertEqual(f.read(), make_instructions.text(), "instructions.txt is outdated: run make_instructions.py")
        known = re.compile("^(?:Task: )?(?:" + "|".join(make_instructions.text().splitlines()) + ")", re.I | re.M)
        r = random.Random(5)
        for job in jobs.JOBS:
            for _ in range(500):
                self.assertRegex(jobs.make(r, job)[0], known)

    def test_country_and_currency_codes_are_not_ambiguous(self):
        for table in (jobs.COUNTRIES, jobs.CURRENCIES):
            names = [n.lower() for v in table.values() for n in set(x.lower() for x in v.split("|"))]
            self.assertEqual(len(names), len(set(names)))


class Formats(unittest.TestCase):
    def setUp(self):
        try:
            import numpy  # noqa: F401
            import tokenizer
        except ImportError as e:
            self.skipTest(str(e))
        r = random.Random(6)
        self.texts = ["\n" + t for j in jobs.JOBS for t, _ in (jobs.make(r, j) for _ in range(60))]
        self.tok = tokenizer.Tokenizer(tokenizer.train_merges(self.texts, 300))

    def test_tokens_give_the_text_back(self):
        for t in self.texts + ["naïve €5 日本", "a  b\r\n\n c"]:
            self.assertEqual(self.tok.decode(self.tok.encode(t)), t)

    def test_digits_stay_single(self):
        self.assertEqual(len(self.tok.encode("20240305")), 8)

    def test_gguf_header(self):
        import numpy
        import gguf
        c = dict(d=32, layers=1, ff=32, heads=1, kv_heads=1, head_dim=32, ctx=64, eps=1e-5, rotary=.5, theta=1e4, vocab=self.tok.size)
        for kind in gguf.KINDS:
            with tempfile.TemporaryDirectory() as d:
                path = os.path.join(d, "x.gguf")
                gguf.write(path, c, self.tok, {"token_embd.weight": numpy.ones((self.tok.size, 32)), "output_norm.weight": numpy.ones(32)}, kind=kind)
                with open(path, "rb") as f:
                    self.assertEqual(struct.unpack("<4sIQ", f.read(16)), (b"GGUF", 3, 2))
                    self.assertEqual(os.path.getsize(path) % 32, 0)

    def test_a_file_read_and_written_again_is_the_same(self):
        import gguf
        import tokenizer
        path = os.path.join(os.path.dirname(os.path.abspath(__file__)), "tinyglm.gguf")
        sizes, merges, tensors = gguf.read(path)
        with tempfile.TemporaryDirectory() as d:
            copy = os.path.join(d, "x.gguf")
            gguf.write(copy, sizes, tokenizer.Tokenizer(merges), tensors, kind="q8_0")
            with open(path, "rb") as one, open(copy, "rb") as two:
                self.assertTrue(one.read() == two.read())


if __name__ == "__main__":
    unittest.main()
