from crewai import Agent, Crew, Task
from crewai_tools import SerperDevTool


def run() -> None:
    researcher = Agent(role="Researcher", goal="Find facts", backstory="A librarian", tools=[SerperDevTool()])
    writer = Agent(role="Writer", goal="Report facts", backstory="A journalist")
    tasks = [
        Task(description="Research tides", expected_output="Notes", agent=researcher),
        Task(description="Write a report", expected_output="A report", agent=writer, output_file="report.md"),
    ]
    Crew(agents=[researcher, writer], tasks=tasks).kickoff()
