import asyncio

from crewai import LLM, Agent, Crew, Process, Task
from crewai.tools import BaseTool, tool
from team import as_researcher, as_writer, cite, publish, search

from hexr import vault


@as_researcher
class Cite(BaseTool):
    name: str = "cite"
    description: str = "Looks up a source."

    def _run(self, text: str) -> str:
        return cite(text)


def model(name: str) -> LLM:
    return LLM(model=name, api_key=vault.provider("OPENAI_API_KEY")())


def crew(in_thread: bool = False, managed: bool = False) -> Crew:
    about = {"goal": "Inform", "backstory": "A reporter"}
    hers, his = as_researcher(model)("gpt-4o"), as_writer(model)("gpt-4o-mini")
    researcher = as_researcher(Agent(role="researcher", llm=hers, allow_delegation=True, **about))
    writer = as_writer(Agent(role="writer", llm=his, tools=[tool(publish), Cite()], **about))
    task = Task(description="Raft", expected_output="A paragraph", tools=[tool(search)], async_execution=in_thread)
    if managed:
        return Crew(agents=[writer], tasks=[task], manager_agent=researcher, process=Process.hierarchical)
    task.agent = researcher
    return Crew(agents=[researcher, writer], tasks=[task])


crew().kickoff()
crew().copy().kickoff()
crew(in_thread=True).kickoff()
crew(managed=True).kickoff()
asyncio.run(crew().kickoff_async())
asyncio.run(crew().akickoff())
