import json
from pathlib import Path

import boto3
import pytest
from steps import play


class Runner:
    def __init__(self, functions, cluster):
        self.functions, self.advance, self.replay = functions, cluster.clock.advance, functions.replay

    def wait(self):
        self.functions.caught_up(60, allow_discards=True)

    def wait_until(self, is_done):
        while not is_done():
            pass

    def discarded(self):
        return [each.show() for each in self.functions.discarded]

    def load_error(self):
        with pytest.raises(Exception) as raised:
            self.wait()
        return str(raised.value)


def test_the_cases(dynamodb_functions, dynamodb_cluster):
    result = play(boto3.client("dynamodb"), Runner(dynamodb_functions, dynamodb_cluster))
    Path("result.json").write_text(json.dumps(result))
