"""Each caller has its own request in Flask, Powertools and Chalice."""

import importlib.util
import json
from contextlib import nullcontext
from functools import partial

import flask
import pytest

from testing.chaos.chaos_runs import installed
from testing.simulation.support import passes, read

NAMES = ["ann", "bob"]


def each_gets_its_name(call):
    def test(sim):
        callers = sim.together(*(partial(call, name) for name in NAMES))
        for caller, name in zip(callers, NAMES, strict=True):
            assert caller.killed or caller.result == name
        assert call("eve") == "eve"

    passes(test, faults=["kill"], runs=6)


@pytest.fixture
def app():
    app = flask.Flask("shop")
    app.secret_key, app.testing = "secret", True

    @app.post("/login")
    def login():
        flask.g.tenant = "south"
        return {}, {"Set-Cookie": "tenant=south"}

    @app.post("/<name>")
    def greet(name):
        flask.g.user = flask.session["user"] = name
        read("prices")
        return {
            "user": flask.g.user,
            "in_g": flask.g.get("tenant"),
            "in_cookie": flask.request.cookies.get("tenant"),
        }

    return app


@pytest.mark.slow
@pytest.mark.parametrize("has_context", [False, True])
@pytest.mark.parametrize("logs_in", [False, True])
def test_callers_share_an_entered_client_of_flask(app, has_context, logs_in):
    def call(name):
        body = client.post(f"/{name}").json
        assert flask.session["user"] == flask.g.user == name
        assert body["in_cookie"] == ("south" if logs_in else None)
        assert body["in_g"] == ("south" if logs_in and has_context else None)
        return body["user"]

    with app.app_context() if has_context else nullcontext(), app.test_client() as client:
        if logs_in:
            client.post("/login")
        each_gets_its_name(lambda name: call(name) and call(name))
    assert not flask.has_app_context()


@pytest.mark.slow
def test_the_test_keeps_its_own_request_of_flask(app):
    def test(sim):
        with app.test_client() as client:
            client.post("/ann")
            sim.together(lambda: client.post("/bob"))
            assert flask.session["user"] == flask.g.user == "ann"
        assert not flask.has_request_context()

    passes(test, runs=1)


def test_a_bystander_does_not_undo_what_a_caller_has_left_in_g(app):
    def test(sim):
        flask.g.tenant = "north"
        ann, _ = sim.together(lambda: app.test_client().post("/ann"), lambda: (read("a"), read("b")))
        assert (ann.result.json["in_g"], flask.g.user) == ("north", "ann")

    with app.app_context():
        passes(test, runs=1)


def rest_resolver():
    from aws_lambda_powertools.event_handler import APIGatewayRestResolver

    app = APIGatewayRestResolver()

    @app.post("/")
    def greet():
        read("prices")
        return [app.current_event.body, app.context["user"], app.lambda_context]

    def call(name):
        app.append_context(user=name)
        event = {"httpMethod": "POST", "path": "/", "body": name, "requestContext": {}}
        return json.loads(app.resolve(event, name)["body"])

    return call


def appsync_resolver():
    from aws_lambda_powertools.event_handler import AppSyncResolver
    from aws_lambda_powertools.event_handler.appsync import Router

    app, router = AppSyncResolver(), Router()

    @router.resolver("Query", "greet")
    def greet(name):
        read("prices")
        return [
            app.current_event.arguments["name"],
            router.current_event.arguments["name"],
            app.lambda_context,
        ]

    app.include_router(router)
    info = {"parentTypeName": "Query", "fieldName": "greet"}
    return lambda name: app.resolve({"info": info, "arguments": {"name": name}}, name)


def chalice_app():
    from chalice import Chalice

    app = Chalice("shop", configure_logs=False)

    @app.route("/")
    def greet():
        read("prices")
        return [app.current_request.headers["user"], app.lambda_context]

    event = dict.fromkeys(["multiValueQueryStringParameters", "pathParameters", "body", "stageVariables"])
    event["requestContext"] = {"resourcePath": "/", "httpMethod": "GET"}
    return lambda name: json.loads(app({**event, "headers": {"user": name}}, name)["body"])


@pytest.mark.slow
@pytest.mark.network
@pytest.mark.parametrize("build", [rest_resolver, appsync_resolver, chalice_app])
def test_each_caller_of_a_lambda_handler_keeps_its_event(build, cache, monkeypatch):
    if not all(map(importlib.util.find_spec, ["aws_lambda_powertools", "chalice"])):
        pins = "aws-lambda-powertools==3.42.2", "chalice==1.34.0"
        monkeypatch.syspath_prepend(installed(cache, "lambda-frameworks", pins))
    # Both frameworks add their names to the user agent of all later clients.
    monkeypatch.setenv("AWS_EXECUTION_ENV", "test")
    monkeypatch.setattr("botocore._INITIALIZERS", [])
    call = build()
    each_gets_its_name(lambda name: ", ".join(set(call(name))))
