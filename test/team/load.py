"""Prints the median milliseconds of a warm request. Usage: load.py CALLERS PAUSE-SECONDS REQUESTS"""

import os
import random
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from urllib.parse import urlsplit

WARM_UP = 3


def call(pause: float, requests: int) -> list[float]:
    base, took = urlsplit(os.environ["OPENAI_BASE_URL"]), []
    connection = HTTPConnection(base.netloc)
    for _ in range(WARM_UP + requests):
        time.sleep(pause * random.uniform(0.5, 1.5))  # noqa: S311
        begin = time.perf_counter()
        connection.request("GET", base.path + "/models", headers={"Authorization": "Bearer " + os.environ["OPENAI_API_KEY"]})
        assert connection.getresponse().read() == b'{"data":[]}'
        took.append(time.perf_counter() - begin)
    return took[WARM_UP:]


callers = int(sys.argv[1])
with ThreadPoolExecutor(callers) as pool:
    results = [pool.submit(call, float(sys.argv[2]), int(sys.argv[3])) for _ in range(callers)]
print(1000 * statistics.median(seconds for result in results for seconds in result.result()))
