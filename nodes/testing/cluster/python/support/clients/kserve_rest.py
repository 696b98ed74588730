"""KServe's REST client against one node; answers on standard output as JSON."""

import asyncio
import json
import sys

import httpx
import numpy as np
from kserve import InferenceRESTClient, InferInput, InferRequest, RESTConfig


def request(name, values, datatype, binary):
    given = InferInput(name, list(values.shape), datatype)
    given.set_data_from_numpy(values, binary_data=binary)
    return InferRequest(model_name="fall_risk", infer_inputs=[given])


def score(answer):
    found = next(each for each in answer.outputs if each.name == "score")
    return found.as_numpy()[:, 0].astype(float).tolist()


async def main(address, asked):
    client = InferenceRESTClient(RESTConfig(protocol="v2"))
    rows = np.array(asked["rows"], dtype=np.float32)
    said = {"live": await client.is_server_live(address), "ready": await client.is_server_ready(address),
            "model_ready": [await client.is_model_ready(address, name) for name in ("fall_risk", "nobodys")]}
    for form, binary in (("binary", True), ("json", False)):
        answer = await client.infer(address, request("features", rows, "FP32", binary), model_name="fall_risk")
        said[form] = score(answer)
    key = np.array([[asked["resident"].encode()]], dtype=np.object_)
    answer = await client.infer(address, request("entity", key, "BYTES", True), model_name="fall_risk")
    said["entity"] = score(answer)
    try:
        await client.infer(address, request("features", rows, "FP32", False), model_name="nobodys")
    except httpx.HTTPStatusError as error:
        said["unknown"] = str(error)
    await client.close()
    return said


print(json.dumps(asyncio.run(main(sys.argv[1], json.load(sys.stdin)))))
