"""Vectors as outputs, columns and features, and sequences of several kinds."""

import json
import shutil

import numpy as np
import onnx
import pandas as pd
import pyarrow as pa
import pytest
from huggingface_hub import hf_hub_download
from secure_cluster import secure_cluster, token_of
from sklearn.linear_model import LogisticRegression
from tokenizers import Tokenizer, models, pre_tokenizers

import hearth

DRAW = np.random.default_rng(4)
WORDS = ["[PAD]", "[UNK]", "slow", "good", "cold"]
WEIGHTS = DRAW.normal(size=(len(WORDS), 4)).astype(np.float32)
TEXTS = ["slow cold", "good", "good good slow"]
HOUR = pd.Timedelta("1h")
START = pd.Timestamp.now("UTC").floor("h") - 12 * HOUR
MINI_LM = "Xenova/all-MiniLM-L6-v2"


def graph(text, **weights):
    model = onnx.parser.parse_model(f'<ir_version: 8, opset_import: ["": 17]> {text}')
    model.graph.initializer.extend(onnx.numpy_helper.from_array(it, name) for name, it in weights.items())
    return model


def encoder(length):
    return graph(f"""net (int64[N, {length}] input_ids, int64[N, {length}] attention_mask)
        => (float[N, {length}, 4] hidden) {{ hidden = Gather(w, input_ids) }}""", w=WEIGHTS)


def tokenizer():
    made = Tokenizer(models.WordLevel({word: at for at, word in enumerate(WORDS)}, unk_token="[UNK]"))
    made.pre_tokenizer = pre_tokenizers.Whitespace()
    return made


def embedded(texts):
    means = np.array([WEIGHTS[[WORDS.index(word) for word in text.split()]].mean(axis=0) for text in texts])
    return means / np.linalg.norm(means, axis=1, keepdims=True)


def now(keys):
    return pd.DataFrame({"id": keys, "ts": pd.Timestamp.now("UTC")})


def close(got, wanted):
    np.testing.assert_allclose(np.array(list(got)), wanted, atol=1e-5)


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("vectors"), flags=("--bare",)) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def sam(secure):
    return secure.person("sam", "data_scientist")


def connect(login):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HEARTH_LOGIN", str(login))
        return hearth.connect()


@pytest.fixture
def h(secure):
    """The owner, who loads data and approves."""
    with connect(secure.owner) as client:
        yield client


@pytest.fixture
def push(h, sam):
    def pushed_and_activated(*arguments, **options):
        with connect(sam) as scientist:
            pushed = scientist.push(*arguments, **options)
        return h.model(pushed.name, pushed.version).activate()

    return pushed_and_activated


@pytest.mark.parametrize("length", ["T", "6"])
def test_every_way_to_ask_gives_the_vector(secure, h, push, tmp_path, length):
    name, wanted = f"embed_{length.lower()}", embedded(TEXTS)
    reviews = h.entity("review", {"id": [1, 2, 3], "comment": TEXTS}, key="id")
    X = reviews.view(comment=reviews.comment).at(now([1, 2, 3]))
    options = {"tokenizer": tokenizer(), "vector": True, "normalize": True, "answers": wanted}
    by_key = push(encoder(length), X, name=name, **options)
    by_text = push(encoder(length), TEXTS, name=f"{name}_text", **options)

    close(by_text.score({"text": TEXTS}).vector, wanted)
    with pytest.warns(hearth.HearthWarning, match="1 of 3 rows"):
        scored = by_key.score([3, 9, 1])
    close(scored.vector[[0, 2]], wanted[[2, 0]])
    assert scored.vector[1] is None and "score" not in scored
    with pytest.warns(hearth.HearthWarning, match="1 of 1 rows have no vector"):
        assert by_key.score([9]).vector[0] is None
    assert list(by_key.score([]).columns) == list(scored.columns)
    assert by_text.score({"text": []}).vector.empty
    one = by_key.score_one(2)
    close(one.vector, wanted[1])
    assert np.isnan(one.score) and not one.band
    found = h.sql(f"FROM predict('{name}', (SELECT id FROM review)) ORDER BY id")
    close(found.vector, wanted)
    assert "score" not in found

    for inputs, rows in (({"name": "entity", "data": ["1", "9"]}, [wanted[0], [np.nan] * 4]),
                         ({"name": "text", "data": TEXTS[:2]}, wanted[:2])):
        asked = {"inputs": [{"datatype": "BYTES", "shape": [2, 1], **inputs}]}
        status, answer = secure.get(f"/v2/models/{name}/infer", token_of(secure.owner), asked)
        assert status == 200, answer
        [output] = json.loads(answer)["outputs"]
        assert (output["name"], output["shape"]) == ("vector", [2, 4])
        close(np.array(output["data"], float), np.ravel(rows))

    close(json.loads(secure.done("score", name, "1", "--format", "json"))["vector"], wanted[0])
    pd.DataFrame({"text": TEXTS}).to_parquet(tmp_path / "in.parquet")
    secure.done("score", f"{name}_text", "--file", tmp_path / "in.parquet", "--out", tmp_path / "out.parquet")
    close(pd.read_parquet(tmp_path / "out.parquet").vector, wanted)
    assert "no decision to record" in secure.run("score", name, "1", "--record").stderr
    with pytest.raises(hearth.HearthError, match="gives a vector"):
        by_key.backtest()
    with pytest.raises(hearth.HearthError, match="leave out alert"):
        push(encoder(length), X, name=name, alert=0.5, **options)
    assert h.sql("SELECT count(*) AS n FROM score WHERE model = ?", name).n[0] == 0


def test_vectors_are_finite_and_of_one_version(h, push):
    double = graph("net (float[N, 2] x) => (float[N, 2] y) { y = Add(x, x) }")
    first, _ = (push(double, np.float32([[1, 2], [3, 4]]), name="double", vector=True) for _ in range(2))
    found = h.sql("FROM predict('double', (SELECT unnest([[1, 2], [1, 3e38]]) AS x)) ORDER BY x")
    assert list(found.vector[0]) == [2, 4] and found.vector[1] is None and "gave inf" in found.error[1]
    for step in (first.shadow, first.canary):
        with pytest.raises(hearth.HearthError, match="no shadow and no canary"):
            step(50)


def test_vectors_are_loaded_from_files(secure, h, tmp_path):
    h.entity("point", {"id": [1], "place": [[-0.5, 3e9]]}, key="id")
    (tmp_path / "2.csv").write_text(secure.done("sql", "SELECT 2 AS id, place FROM point", "--format", "csv"), "utf-8")
    (tmp_path / "3.csv").write_text('id,place\n3,"{-0.5, 3e9}"\n', "utf-8")
    pd.DataFrame({"id": [4], "place": [np.float32([-0.5, 3e9])]}).to_parquet(tmp_path / "4.parquet")
    for file in sorted(tmp_path.iterdir()):
        secure.done("feed", "load", "python.point", file, "--day", f"{START:%Y-%m-%d}")
    assert list(map(list, h.sql("FROM point").place)) == [[-0.5, 3e9]] * 4


def test_a_vector_is_a_column_and_a_feature(h, push):
    vectors = DRAW.normal(size=(40, 600)).astype(np.float32)  # Longer than a text may be.
    vectors[0, :2] = 1e-30, 13_812_345_678
    keys, y = list(range(40)), vectors[:, 2] > 0
    column = pa.FixedSizeListArray.from_arrays(vectors.ravel(), 600)
    notes = h.entity("note", pa.table({"id": keys, "meaning": column}), key="id")
    notes.load({"id": [40]})
    stored = h.sql("SELECT meaning, typeof(meaning) AS kind FROM note ORDER BY id")
    assert stored.kind[0] == "FLOAT[]" and stored.meaning[40] is None
    np.testing.assert_array_equal(np.stack(stored.meaning[:40]), vectors)
    nearest = ("SELECT a.id FROM note a, note b WHERE b.id = 7 "
               "ORDER BY list_cosine_similarity(a.meaning, b.meaning) DESC NULLS LAST")
    assert h.sql(nearest).id[0] == 7
    for wrong in ([0.5], [float("inf")] * 600):
        with pytest.raises(hearth.HearthError):
            notes.load({"id": [41], "meaning": [wrong]})

    view = notes.view(meaning=notes.meaning)
    for read in (view.at(now([*keys, 40])), view.online([*keys, 40])):
        np.testing.assert_array_equal(np.stack(read.meaning[:40]), vectors)
        assert read.meaning[40] is None
    with pytest.raises(hearth.HearthError, match="with the declared length"):
        notes.view("short", meaning=hearth.feature(column="site:note.meaning", transform="vector:3"))
    fitted = LogisticRegression().fit(vectors[1:], y[1:])
    model = push(fitted, view.at(now(keys[1:])), y[1:], name="topic")
    close(model.score(keys[1:]).score, fitted.predict_proba(vectors[1:])[:, 1])
    # Only the vector changes, and the stream scores again.
    other = vectors[1:][y[1:] != y[1]][:1]
    notes.load({"id": [1], "meaning": list(other)})
    wanted = fitted.predict_proba(other)[0, 1]
    with model.watch([1], timeout=40) as scores:
        assert any(abs(each.score - wanted) < 1e-4 for each in scores)


def vitals(h, name):
    """Pulse ends an hour before the others, and the temperature begins late."""
    events = h.entity(name, {"id": [1, 2]}, key="id").events(pd.DataFrame({
        "id": [1, 1, 1, 1, 2], "ts": [START + HOUR * hours for hours in (0, 2, 3, 4, 4)],
        "pulse": [60, 80, 90, None, 70], "oxygen": [90, None, None, 98, 95], "heat": [None, None, 37, 38, None]}))
    stacked = hearth.sequence(events.pulse, events.oxygen, events.heat, steps=4, every="1h")
    return h.entity(name).view(vitals=stacked)


WINDOW = np.float32([[70, 92, 37], [80, 94, 37], [90, 96, 37], [90, 98, 38]])


def test_the_channels_of_a_sequence_end_together(h, push):
    view = vitals(h, "stay")
    for read in (view.at(now([1, 2])), view.online([1, 2])):
        np.testing.assert_array_equal(read.vitals[0], WINDOW.ravel())
        assert read.vitals[1] is None
    earlier = view.at(pd.DataFrame({"id": [1], "ts": START + 3.5 * HOUR})).vitals[0]
    np.testing.assert_array_equal(earlier, np.ravel([[pulse, 90, 37] for pulse in (60, 70, 80, 90)]))
    weights = DRAW.normal(size=(12, 1)).astype(np.float32) / 100
    net = graph("net (float[N, 4, 3] x) => (float[N, 1] y) { flat = Flatten(x) y = MatMul(flat, w) }", w=weights)
    close(push(net, view.at(now([1])), name="worse").score([1]).score, WINDOW.ravel() @ weights)


def test_a_backtest_reads_a_channel_that_ended_long_before(h, push):
    events = h.entity("patient", {"id": [1]}, key="id").events(pd.DataFrame({
        "id": 1, "ts": [START - 240 * HOUR, START], "weight": [60, None], "pulse": [None, 80]}))
    view = h.entity("patient").view(both=hearth.sequence(events.weight, events.pulse, steps=3, every="1h"))
    net = graph("net (float[N, 3, 2] x) => (float[N, 1] y) { flat = Flatten(x) y = MatMul(flat, w) }",
                w=np.float32([[0.01]] + [[0]] * 5))
    model = push(net, view.at(now([1])), name="heavy")
    close(model.score([1]).score, [0.6])
    assert list(model.backtest(days=2, thresholds=[0.5]).table.cases) == [1]


def test_a_gru_is_pushed_as_it_was_trained(h, push):
    torch = pytest.importorskip("torch", reason="torch is not installed")

    class Net(torch.nn.Module):
        def __init__(self):
            super().__init__()
            self.gru, self.head = torch.nn.GRU(3, 8, batch_first=True), torch.nn.Linear(8, 1)

        def forward(self, x):
            return torch.sigmoid(self.head(self.gru(x / 100)[1][-1]))

    class Steps(Net):
        def forward(self, x):
            return self.gru(x / 100)[0]

    net, steps, X, window = Net(), Steps(), vitals(h, "bed").at(now([1, 1, 1])), torch.from_numpy(WINDOW[None])
    close(push(net, X, name="gru").score([1]).score, net(window).detach().numpy()[0])
    pooled = push(steps, X, name="steps", vector=True, pooling="last")
    close(pooled.score([1]).vector, steps(window).detach().numpy()[:, -1])


def test_a_sentence_model_of_the_hub_finds_similar_texts(secure, h, sam, tmp_path):
    for file in ("onnx/model.onnx", "tokenizer.json"):
        shutil.copy(hf_hub_download(MINI_LM, file), tmp_path)
    (tmp_path / "manifest.toml").write_text("""name = "minilm"
version = "1"
format = "onnx"
intended_use = "Finds similar requests."
output = { vector = "last_hidden_state", normalize = true }""", "utf-8")
    (tmp_path / "card.md").write_text(f"# {MINI_LM}", "utf-8")
    secure.done("model", "push", tmp_path, login=sam)
    texts = ["My lunch arrived cold.", "The lift is broken again.", "I did not get my allowance this month."]
    vectors = h.model("minilm", 1).activate().score({"text": texts}).vector
    assert np.stack(vectors).shape == (3, 384)
    h.entity("wish", {"id": [1, 2, 3], "meaning": vectors}, key="id")
    nearest = ("SELECT id FROM wish, predict('minilm', (SELECT ?::VARCHAR AS text)) AS asked "
               "ORDER BY list_cosine_similarity(meaning, asked.vector) DESC")
    questions = ("the food was not warm", "elevator out of order", "missing payment")
    assert [h.sql(nearest, question).id[0] for question in questions] == [1, 2, 3]
