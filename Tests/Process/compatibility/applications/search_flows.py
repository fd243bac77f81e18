# SPDX-License-Identifier: Apache-2.0
"""The flows of search_applications.py: `search_flows.py URL FLOW...`.

Each flow is a generator. All run to their `yield`, and go on after a line on standard input.
"""

import operator
import os
import sys
import tempfile
from typing import Annotated, TypedDict

URL = sys.argv[1]
os.environ["REDIS_OM_URL"] = URL
HOME = tempfile.TemporaryDirectory()
os.environ.update(MEM0_TELEMETRY="False", MEM0_DIR=HOME.name, LANGSMITH_TRACING="false")
TOPICS = ["tea", "coffee", "bread", "cheese"]


def embed(texts):
    return [[0.01 + text.count(topic) for topic in TOPICS] for text in texts]


def checkpointer():
    from langgraph.checkpoint.redis import RedisSaver
    from langgraph.graph import START, StateGraph
    from langgraph.types import Command, interrupt

    class State(TypedDict):
        steps: Annotated[list, operator.add]

    builder = StateGraph(State)
    builder.add_node("plan", lambda _: {"steps": ["plan"]})
    builder.add_node("ask", lambda _: {"steps": [interrupt("go on?")]})
    builder.add_edge(START, "plan").add_edge("plan", "ask")
    with RedisSaver.from_conn_string(URL) as saver:
        saver.setup()
        graph = builder.compile(checkpointer=saver)
        threads = [{"configurable": {"thread_id": f"user-{n}@example.com"}} for n in range(3)]
        for thread in threads:
            graph.invoke({"steps": ["start"]}, thread)
        yield
        assert graph.get_state(threads[0]).next == ("ask",)
        assert graph.invoke(Command(resume="yes"), threads[0])["steps"] == ["start", "plan", "yes"]
        assert [s.metadata["step"] for s in graph.get_state_history(threads[0])] == [2, 1, 0, -1]
        saver.delete_thread("user-1@example.com")
        assert [len(list(saver.list(thread))) for thread in threads] == [4, 0, 3]


def store():
    from langgraph.store.redis import RedisStore

    index = {"dims": len(TOPICS), "embed": embed, "fields": ["text"]}
    with RedisStore.from_conn_string(URL, index=index) as memories:
        memories.setup()
        for user in ("ann", "bob"):
            for topic in TOPICS:
                memories.put(("users", user), topic, {"text": f"{user} likes {topic}"})
        yield
        assert memories.get(("users", "ann"), "tea").value == {"text": "ann likes tea"}
        found = memories.search(("users", "bob"), query="more bread", limit=1)
        assert [item.value["text"] for item in found] == ["bob likes bread"]
        memories.delete(("users", "bob"), "bread")
        assert len(memories.search(("users",), limit=20)) == 7
        assert memories.list_namespaces(prefix=("users",)) == [("users", "ann"), ("users", "bob")]


def om():
    from redis_om import EmbeddedJsonModel, Field, HashModel, JsonModel, Migrator

    class Customer(HashModel, index=True):
        name: str = Field(index=True)
        age: int = Field(index=True, sortable=True)
        bio: str = Field(index=True, full_text_search=True)

    class Address(EmbeddedJsonModel, index=True):
        city: str = Field(index=True)

    class Shop(JsonModel, index=True):
        address: Address
        goods: list[str] = Field(index=True)

    Migrator().run()
    for age in range(20, 40):
        Customer(name=f"user-{age % 2}", age=age, bio="runs" if age > 36 else "swims").save()
    for city in ("Oslo", "San José"):
        Shop(address=Address(city=city), goods=["tea", city]).save()
    yield
    query = Customer.find((Customer.name == "user-1") & (Customer.age > 33)).sort_by("-age")
    assert [customer.age for customer in query.all()] == [39, 37, 35]
    assert Customer.find(Customer.bio % "running").count() == 3
    Customer.find(Customer.age == 39).first().update(age=19)
    assert Customer.find(~(Customer.age >= 20)).count() == 1
    assert Shop.find(Shop.address.city == "San José").first().goods == ["tea", "San José"]
    assert Shop.find(Shop.goods << ["tea"]).count() == 2


def redisvl():
    from redisvl.extensions.cache.llm import SemanticCache
    from redisvl.extensions.router import Route, SemanticRouter
    from redisvl.index import SearchIndex
    from redisvl.query import (
        AggregateHybridQuery,
        HybridQuery,
        TextQuery,
        VectorQuery,
        VectorRangeQuery,
    )
    from redisvl.query.filter import Num, Tag
    from redisvl.utils.vectorize import CustomVectorizer

    vector = {"dims": len(TOPICS), "algorithm": "hnsw", "distance_metric": "cosine"}
    fields = [("text", "text"), ("shop", "tag"), ("price", "numeric")]
    schema = {
        "index": {"name": "goods", "prefix": "good", "storage_type": "json"},
        "fields": [{"name": name, "type": kind} for name, kind in fields]
        + [{"name": "v", "type": "vector", "attrs": vector}],
    }
    index = SearchIndex.from_dict(schema, redis_url=URL)
    index.create()
    index.load(
        {"text": f"fresh {topic}", "shop": shop, "price": price, "v": embed([topic])[0]}
        for shop in ("a", "b")
        for price, topic in enumerate(TOPICS)
    )
    shared = {"vectorizer": CustomVectorizer(lambda text: embed([text])[0]), "redis_url": URL}
    cache = SemanticCache("answers", **shared)
    cache.store("how is tea made?", "with leaves")
    routes = [Route(name=topic, references=[topic, f"{topic} please"]) for topic in TOPICS]
    router = SemanticRouter("topics", routes, **shared)
    yield

    def texts(query):
        return [
            row["text"] for row in SearchIndex.from_existing("goods", redis_url=URL).query(query)
        ]

    bread, shop = embed(["bread"])[0], Tag("shop") == "b"
    assert texts(VectorQuery(bread, "v", ["text"], shop, num_results=1)) == ["fresh bread"]
    assert texts(VectorRangeQuery(bread, "v", ["text"])) == ["fresh bread"] * 2
    cheap = shop & (Num("price") < 2)
    options = {"filter_expression": cheap, "return_fields": ["text"], "stopwords": None}
    assert texts(TextQuery("coffee cheese", "text", **options)) == ["fresh coffee"]
    assert texts(AggregateHybridQuery("tea", "text", bread, "v", **options))[0] == "fresh tea"
    for scorer in ("BM25STD.NORM", "BM25STD.TANH"):
        (row,) = index.query(TextQuery("coffee", "text", scorer, **options))
        assert row["score"] == 1 if scorer.endswith("NORM") else 0 < row["score"] < 1
    options |= {"filter_expression": shop, "combination_method": "LINEAR", "num_results": 2}
    fused = HybridQuery("tea", "text", bread, "v", linear_alpha=0.1, **options)
    assert texts(fused) == ["fresh bread", "fresh tea"]
    assert [hit["response"] for hit in cache.check("tea, how?")] == ["with leaves"]
    assert not cache.check("bread?")
    assert router("some cheese").name == "cheese"
    index.delete()
    assert not index.exists()


def embeddings():
    from langchain_core.embeddings import Embeddings

    class Topics(Embeddings):
        def embed_documents(self, texts):
            return embed(texts)

        def embed_query(self, text):
            return embed([text])[0]

    return Topics()


def langchain():
    from langchain_core.outputs import Generation
    from langchain_redis import (
        RedisCache,
        RedisChatMessageHistory,
        RedisSemanticCache,
        RedisVectorStore,
    )
    from redisvl.query.filter import Tag

    schema = [{"name": "shop", "type": "tag"}]
    stores = [
        RedisVectorStore(
            embeddings(), redis_url=URL, index_name=kind, storage_type=kind, metadata_schema=schema
        )
        for kind in ("hash", "json")
    ]
    for vectors in stores:
        vectors.add_texts(TOPICS, [{"shop": shop} for shop in "aabb"], keys=TOPICS)
    history = RedisChatMessageHistory("ann@example.com", redis_url=URL)
    history.add_user_message("tea?")
    caches = [RedisCache(URL), RedisSemanticCache(embeddings(), URL)]
    for cache in caches:
        cache.update("tea?", "model", [Generation(text="yes")])
    yield
    for vectors in stores:
        ((found, _),) = vectors.similarity_search_with_score("tea tea bread", 1, Tag("shop") == "b")
        assert found.page_content == "bread"
        assert vectors.max_marginal_relevance_search("tea", 2)[0].page_content == "tea"
        assert len(vectors.get_by_ids(TOPICS)) == 4
        vectors.delete(TOPICS[1:])
        assert [found.page_content for found in vectors.similarity_search("bread")] == ["tea"]
        vectors.index.delete()
    history.add_ai_message("“Green” tea")
    assert [message.content for message in history.messages] == ["tea?", "“Green” tea"]
    assert len(history.search_messages("green")) == 1
    history.clear()
    assert len(history) == 0
    for cache in caches:
        assert cache.lookup("tea?", "model")[0].text == "yes"
        cache.clear()
        assert not cache.lookup("tea?", "model")


def llama_index():
    from llama_index.core.schema import NodeRelationship, RelatedNodeInfo, TextNode
    from llama_index.core.vector_stores import MetadataFilter, MetadataFilters, VectorStoreQuery
    from llama_index.vector_stores.redis import RedisVectorStore
    from redis import Redis
    from redisvl.schema import IndexSchema

    fields = {"id": "tag", "doc_id": "tag", "text": "text", "price": "numeric"}
    schema = IndexSchema.from_dict({"index": {"name": "nodes", "prefix": "node"}})
    schema.add_fields([{"name": name, "type": kind} for name, kind in fields.items()])
    schema.add_field(
        {"name": "vector", "type": "vector", "attrs": {"dims": 4, "algorithm": "flat"}}
    )
    vectors = RedisVectorStore(schema, Redis.from_url(URL), overwrite=True)
    for price, topic in enumerate(TOPICS):
        node = TextNode(
            id_=topic, text=topic, embedding=embed([topic])[0], metadata={"price": price}
        )
        node.relationships[NodeRelationship.SOURCE] = RelatedNodeInfo(node_id=f"file-{price % 2}")
        vectors.add([node])
    yield
    dear = MetadataFilters(filters=[MetadataFilter(key="price", value=1, operator=">")])
    query = VectorStoreQuery(embed(["bread"])[0], 4, filters=dear)
    assert [node.node_id for node in vectors.query(query).nodes] == ["bread", "cheese"]
    vectors.delete("file-0")
    assert [node.text for node in vectors.get_nodes(filters=dear)] == ["cheese"]
    vectors.persist()
    vectors.delete_index()
    assert not Redis.from_url(URL).keys("node:*")


def mem0():
    from mem0.vector_stores.redis import RedisDB

    memories = RedisDB(URL, "memories", len(TOPICS))
    for user in ("ann-1", "bob-2"):
        payloads = [
            {"data": topic, "hash": topic, "user_id": user, "created_at": f"2025-01-0{day}"}
            for day, topic in enumerate(TOPICS, 1)
        ]
        memories.insert(embed(TOPICS), payloads, [user + topic for topic in TOPICS])
    yield
    ann = {"user_id": "ann-1"}
    assert [m.id for m in memories.search("", embed(["tea"])[0], 1, ann)] == ["ann-1tea"]
    memories.update("ann-1tea", payload={"data": "green tea", **ann})
    assert memories.get("ann-1tea").payload["data"] == "green tea"
    memories.delete("ann-1cheese")
    assert [m.payload["data"] for m in memories.list(ann, 2)[0]] == ["bread", "coffee"]
    memories.reset()
    assert memories.list(ann) == [[]]


flows = [globals()[name]() for name in sys.argv[2:]]
for flow in flows:
    next(flow)
print("paused", flush=True)
input()
for flow in flows:
    next(flow, None)
