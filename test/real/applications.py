"""Runs Python clients with their default settings, and prints the answers of each conversation as JSON.

The environment gives the URL and the key. The arguments are the chat models.
"""

import asyncio
import json
import sys
from typing import Literal

import openai
from langchain_core.messages import HumanMessage
from langchain_core.tools import tool
from langchain_openai import ChatOpenAI
from pydantic import BaseModel
from pydantic_ai import Agent


class Place(BaseModel):
    city: Literal["Paris", "Rio"]


def weather(city: Literal["Paris", "Rio"]) -> str:
    """Returns the weather in a city."""
    return f"sunny in {city}"


WEATHER = openai.pydantic_function_tool(Place, name="weather")


async def openai_responses(model, history, question, has_tools):
    history.append({"role": "user", "content": question})
    tools = [WEATHER] if has_tools else openai.omit
    while True:
        with openai.responses.stream(model=model, input=history, tools=tools) as stream:
            events = list(stream)
        output = events[-1].response.output
        history += output
        calls = [item for item in output if item.type == "function_call"]
        if not calls:
            return "".join(event.delta for event in events if event.type == "response.output_text.delta")
        for call in calls:
            result = weather(**json.loads(call.arguments))
            history.append({"type": "function_call_output", "call_id": call.call_id, "output": result})


async def openai_chat(model, history, question, has_tools):
    history.append({"role": "user", "content": question})
    tools = [WEATHER] if has_tools else openai.omit
    while True:
        with openai.chat.completions.stream(model=model, messages=history, tools=tools) as stream:
            message = stream.get_final_completion().choices[0].message
        history.append(message)
        if not message.tool_calls:
            return message.content
        for call in message.tool_calls:
            result = weather(call.function.parsed_arguments.city)
            history.append({"role": "tool", "tool_call_id": call.id, "content": result})


async def pydantic_ai(model, history, question, has_tools):
    agent = Agent(f"openai:{model}", tools=[weather] if has_tools else [])
    async with agent.run_stream(question, message_history=history) as result:
        answer = "".join([delta async for delta in result.stream_text(delta=True)])
    history[:] = result.all_messages()
    return answer


async def langchain(model, history, question, has_tools):
    chat = ChatOpenAI(model=model)
    chat = chat.bind_tools([weather]) if has_tools else chat
    history.append(HumanMessage(question))
    while True:
        first, *rest = chat.stream(history)
        message = sum(rest, first)
        history.append(message)
        if not message.tool_calls:
            return message.text
        history += [tool(weather).invoke(call) for call in message.tool_calls]


async def main():
    answers = {}
    for turn in (openai_responses, openai_chat, pydantic_ai, langchain):
        for model in sys.argv[1:]:
            name, history = f"{turn.__name__} {model}", []
            answers[name] = [await turn(model, history, f"{name} {i}", i == 2) for i in range(3)]
    print(json.dumps(answers))


asyncio.run(main())
