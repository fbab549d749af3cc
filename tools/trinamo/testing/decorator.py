"""`mock_dynamodb`: the cluster of the tests in the forms that moto has. It works with and without pytest.

Each use of the mock is a block of the shared cluster: requests are routed while it is open, and its writes end with it. A
decorated class has one block for each test. What the setup of the class writes lasts until the class's teardown.
"""

import functools
import inspect
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, aclosing, contextmanager
from typing import TYPE_CHECKING, Any, NoReturn, cast, overload

from trinamo.testing.patches.unittest import has_class_cleanup, method_of
from trinamo.testing.routing.destinations import Claim
from trinamo.testing.shared.cluster import shared_cluster
from trinamo.testing.shared.options import OPTIONS, Options, WrongOptions
from trinamo.testing.shared.parts import Role, Scope

if TYPE_CHECKING:
    from trinamo.templates import Declared
    from trinamo.testing.in_process import Mode
    from trinamo.testing.shared.backends import BlockingCluster
    from trinamo.testing.threaded import ThreadCluster


_routing: set[ExitStack] = set()
"""The routing of each started mock. After `mock_dynamodb().start()`, Python may collect the mock, which ends its block. This
reference keeps the requests routed even then.
"""


class MockDynamoDB:
    """A decorator and a context manager. While it is started, DynamoDB requests in this process reach the cluster."""

    def __init__(self, options: Options) -> None:
        self._options = options
        self._started: list[ExitStack] = []

    def start(self, reset: bool = True) -> "ThreadCluster":
        """Return the cluster. With `reset` it is emptied first, unless another mock is started or a test is using it."""
        with ExitStack() as stack:
            # The claim routes all requests to the cluster. It has its own stack, so that `_routing` can keep it without the
            # block.
            routing = stack.enter_context(ExitStack())
            routing.enter_context(shared_cluster().variables.claimed(Claim.ALL))
            _routing.add(routing)
            stack.callback(_routing.discard, routing)
            cluster = stack.enter_context(self._block(reset=reset))
            self._started.append(stack.pop_all())
        return cast("ThreadCluster", cluster)  # the public type; with `dynamodb_endpoint` it has no `tcp_url`

    def stop(self) -> None:
        """Undo the latest `start`."""
        if not self._started:
            raise RuntimeError("stop() of mock_dynamodb was called without start()")
        self._started.pop().close()

    def reset(self) -> None:
        """Remove what was written since the start."""
        if not self._started:
            raise RuntimeError("reset() of mock_dynamodb was called without start()")
        shared_cluster().reset(self._options)

    def __enter__(self) -> "ThreadCluster":
        return self.start()

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def __call__[T: Callable[..., Any]](self, target: T) -> T:
        """Decorate a function, a coroutine function, a generator or a class."""
        unittest = sys.modules.get("unittest")
        decorated: Any = target
        if not inspect.isclass(target):
            decorated = _wrapped(target, self._block)
        elif unittest is not None and issubclass(target, unittest.TestCase):
            self._decorate_test_case(target)
        else:
            self._decorate_class(target)
        setattr(decorated, OPTIONS, self._options)
        return cast(T, decorated)

    def _block(self, *, reset: bool = True) -> AbstractContextManager["BlockingCluster"]:
        return shared_cluster().block(Role.MOCK, self._options, reset=reset)

    @contextmanager
    def _class_setup(self, cls: type, life: ExitStack) -> Iterator[None]:
        """Run the setup of a class. What is written in this context belongs to the class, until `life` is closed."""
        shared, scope = shared_cluster(), Scope(Role.SHARING, f"the setup of {cls.__name__}", self._options)
        life.enter_context(shared.variables.claimed(Claim.ALL))
        life.enter_context(shared.sharing(scope))
        try:
            yield
        finally:
            shared.end_setup(scope)

    def _decorate_test_case(self, case: Any) -> None:
        """Decorate a `unittest.TestCase`. One block spans `setUp`, the test, `tearDown` and the cleanups."""
        # `setUpClass` need not be a classmethod: `patch` and `patch.dict` put a plain function in its place.
        set_up, run = inspect.getattr_static(case, "setUpClass"), case.run
        # `life` holds the data of the class's setup. A class cleanup closes it, after `tearDownClass`.
        life = ExitStack()

        @functools.wraps(getattr(case.setUpClass, "__func__", case.setUpClass))
        def set_up_class(cls: Any) -> None:
            with ExitStack() as stack:
                # Only a class with its own setup or teardown needs data of its own.
                if {cls.setUpClass.__module__, cls.tearDownClass.__module__} != {"unittest.case"}:
                    cls.addClassCleanup(life.close)
                    stack.enter_context(self._class_setup(cls, life))
                set_up.__get__(None, cls)()  # bind it to `cls`, which may be a subclass

        @functools.wraps(run)
        def run_in_block(test: Any, *args: Any, **kwargs: Any) -> Any:
            # An outer decorator, such as `freeze_time`, calls `setUpClass` for the class that it wraps, not for a subclass.
            if not has_class_cleanup(type(test), life.close):
                type(test).addClassCleanup(life.close)
            method = method_of(test)
            # The options of a method's own `mock_dynamodb` override those of its class.
            options = getattr(method, OPTIONS, None) or getattr(test, OPTIONS)
            with ExitStack() as stack:
                try:
                    stack.enter_context(shared_cluster().block(Role.MOCK, options))
                except WrongOptions as error:
                    # unittest reports an error of `setUp`. An error of `run` would end all tests.
                    test.setUp = functools.partial(_raise, error)
                return run(test, *args, **kwargs)

        # moto's decorator wraps the plain functions of a class. Inside a wrapped `run`, it would not reset its services.
        case.setUpClass, case.run = classmethod(set_up_class), functools.partialmethod(run_in_block)

    def _decorate_class(self, cls: Any) -> None:
        """Decorate a plain class, so that each public method is a block.

        Only the first method of a test resets the data: `setup_method` if there is one, or else the test itself.
        """
        has_set_up = hasattr(cls, "setup_method")
        for name in dir(cls):
            member = inspect.getattr_static(cls, name, None)
            if name.startswith("_") or name in ("setup_class", "teardown_class"):
                continue
            if inspect.isclass(member) and name.startswith("Test") and name in vars(cls):
                self(member)
            elif inspect.isfunction(member) and not hasattr(member, OPTIONS):
                if name in ("setup_method", "teardown_method"):
                    member = _with_optional_method(member)
                reset = name == "setup_method" if has_set_up else name.startswith("test")
                setattr(cls, name, _wrapped(member, functools.partial(self._block, reset=reset)))
        if hasattr(cls, "setup_class") or hasattr(cls, "teardown_class"):
            self._decorate_class_set_up(cls)

    def _decorate_class_set_up(self, cls: Any) -> None:
        """Let the writes of pytest's `setup_class` last until `teardown_class`."""
        set_up, tear_down = (_class_function(cls, name) for name in ("setup_class", "teardown_class"))
        life = ExitStack()

        def setup_class(cls: type) -> None:
            with ExitStack() as on_failure:
                on_failure.push(life)
                with self._class_setup(cls, life):
                    set_up(cls)
                on_failure.pop_all()

        def teardown_class(cls: type) -> None:
            with life:
                tear_down(cls)

        cls.setup_class, cls.teardown_class = classmethod(setup_class), classmethod(teardown_class)


def _class_function(cls: type, name: str) -> Callable[[type], object]:
    """Return `setup_class` or `teardown_class` as a function of the class. pytest also takes them without a parameter."""
    found = getattr(cls, name, lambda: None)
    function: Callable[..., object] = getattr(found, "__func__", found)
    return function if inspect.signature(function).parameters else lambda _: function()


def _with_optional_method(function: Callable[..., object]) -> Callable[..., object]:
    """Let `setup_method` or `teardown_method` accept the test as an argument, even if it has no such parameter.

    pytest counts the parameters in a function's code, so it passes the test to every wrapper.
    """
    if len(inspect.signature(function).parameters) > 1:
        return function
    return functools.wraps(function)(lambda self, method=None: function(self))


def _raise(error: Exception) -> NoReturn:
    raise error


def _wrapped(function: Any, context: Callable[[], AbstractContextManager[object]]) -> Any:
    """Return a function of the same kind that runs in a context."""

    def call(*args: Any, **kwargs: Any) -> Any:
        __tracebackhide__ = True
        with context():
            return function(*args, **kwargs)

    def generate(*args: Any, **kwargs: Any) -> Any:
        with context():
            return (yield from function(*args, **kwargs))

    async def call_async(*args: Any, **kwargs: Any) -> Any:
        with context():
            return await function(*args, **kwargs)

    async def generate_async(*args: Any, **kwargs: Any) -> Any:
        with context():
            async with aclosing(function(*args, **kwargs)) as values:
                async for value in values:
                    yield value

    kinds = (
        (inspect.isgeneratorfunction, generate),
        (inspect.iscoroutinefunction, call_async),
        (inspect.isasyncgenfunction, generate_async),
    )
    return functools.wraps(function)(next((wrapper for is_kind, wrapper in kinds if is_kind(function)), call))


@overload
def mock_dynamodb[T: Callable[..., Any]](target: T, /) -> T: ...


@overload
def mock_dynamodb(
    *,
    tables: "Iterable[Declared]" = (),
    parameters: Mapping[str, str] | None = None,
    mode: "Mode | None" = None,
    account: str | None = None,
    throttling: bool | None = None,
    partition_limit: int | None = None,
    regions: bool | None = None,
    nodes: int | None = None,
    partitions: int | None = None,
    types: Mapping[str, str] | None = None,
    transaction_conflicts: bool | None = None,
) -> MockDynamoDB: ...


def mock_dynamodb[T: Callable[..., Any]](
    target: T | None = None,
    /,
    *,
    tables: "Iterable[Declared]" = (),
    parameters: Mapping[str, str] | None = None,
    mode: "Mode | None" = None,
    account: str | None = None,
    throttling: bool | None = None,
    partition_limit: int | None = None,
    regions: bool | None = None,
    nodes: int | None = None,
    partitions: int | None = None,
    types: Mapping[str, str] | None = None,
    transaction_conflicts: bool | None = None,
) -> T | MockDynamoDB:
    """Let a cluster handle the DynamoDB requests of botocore and aiobotocore, in place of moto's `mock_aws`.

    Use it as `@mock_dynamodb` on a function or a class, as `with mock_dynamodb() as cluster:`, or call `start()` and
    `stop()` of `mock_dynamodb()`. `account` is the account ID in ARNs. The other keywords are the same as for the
    `dynamodb` marker.
    """
    if target is not None and not callable(target):
        raise TypeError(
            "mock_dynamodb decorates a function or a class; pass tables as a keyword argument: tables=[ORDERS]"
        )
    options = Options(
        "mock_dynamodb",
        tables,
        parameters,
        mode,
        account,
        throttling=throttling,
        partition_limit=partition_limit,
        regions=regions,
        nodes=nodes,
        partitions=partitions,
        types=types,
        transaction_conflicts=transaction_conflicts,
    )
    mock = MockDynamoDB(options.checked())
    return mock if target is None else mock(target)
