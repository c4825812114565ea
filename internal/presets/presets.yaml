# The services that `hexrd put --broker NAME` and `hexrd run --import` know, sorted by name.
#
#   keys     variables that `hexrd run` sets to the key's placeholder
#   aliases  other variables that an import recognizes as this service's key
#   base     variables that `hexrd run` points at the broker, and the path they have after the first target's host.
#            Without them, programs need `hexrd run --proxy`
#   targets  where the key may go; the first match decides. The key is a bearer token, unless the target names a
#            header (with optional text before the key), a user for basic authentication, or a query parameter
#   source   the client code or documentation that the targets come from
#
#   servers      variables that name another server, besides those of base and those named after a key, such as GL_HOST for GL_TOKEN
#   links        variables that are named like that, but hold the address of a web page
#   pages        the domain of its users' web pages, which are no other servers
#   hosted       the targets at a server of your own, without its host
#   domains      each customer has a host in one of them, so only an import with a base URL binds the key
#   shared       a variable that clients prefer to the key's own, but that may hold another product's key
#   unversioned  endpoints to which the broker adds the first target's path, if a request lacks it
#   git          git gets the key for the targets that use basic authentication
#   bypasses     calls that miss the broker, as in docs/broker.md. `hexrd run` gives the advice if the program's source matches call,
#                and lacks the text in unless. With --proxy it does so only for even-proxy
#
# A put copies the targets into the secret's binding, so a stored key gets new ones only with its next put. Only append to them.
# Changes to keys and base affect stored keys at once.

- name: airtable
  keys: [AIRTABLE_API_KEY]
  aliases: [AIRTABLE_TOKEN, AIRTABLE_PERSONAL_ACCESS_TOKEN]
  links: [AIRTABLE_URL]
  targets:
    - {to: api.airtable.com/v0}
    - {to: content.airtable.com/v0}
  source: PyPI pyairtable 3.5.1, api/api.py and api/table.py

- name: anthropic
  keys: [ANTHROPIC_API_KEY]
  aliases: [CLAUDE_API_KEY]
  base: {variables: [ANTHROPIC_BASE_URL, ANTHROPIC_API_URL]}
  targets: [{to: api.anthropic.com/v1, header: x-api-key}]
  unversioned: [messages, models, files, skills] # Anthropic's SDKs append /v1 to the base URL, but Vercel's expects it there
  bypasses: [{call: '\.batches\.results\(', advice: "Anthropic's batch results reach the broker only with --proxy"}]
  source: github.com/vercel/ai, packages/anthropic/src/anthropic-provider.ts

- name: apify
  keys: [APIFY_TOKEN, APIFY_API_TOKEN]
  targets: [{to: api.apify.com}]
  source: PyPI apify-client 3.4.0, _consts.py and http_clients/_base.py

- name: assemblyai
  keys: [ASSEMBLYAI_API_KEY]
  targets:
    - {to: api.assemblyai.com, header: Authorization}
    - {to: streaming.assemblyai.com, header: Authorization}
    - {to: llm-gateway.assemblyai.com, header: Authorization}
  source: PyPI assemblyai 1.8.2, types.py and streaming/v3/models.py; github.com/vercel/ai, packages/assemblyai/src/assemblyai-provider.ts

- name: azure-openai
  keys: [AZURE_OPENAI_API_KEY, AZURE_OPENAI_KEY, AZURE_API_KEY]
  base: {variables: [AZURE_OPENAI_ENDPOINT, AZURE_API_BASE]}
  targets: [{to: openai.azure.com, header: api-key}]
  domains: [openai.azure.com, cognitiveservices.azure.com, services.ai.azure.com, api.cognitive.microsoft.com, openai.azure.us, openai.azure.cn]
  source: PyPI litellm 1.115.1 and langchain-community 0.4.2

- name: brave
  keys: [BRAVE_API_KEY]
  aliases: [BRAVE_SEARCH_API_KEY]
  targets: [{to: api.search.brave.com/res, header: X-Subscription-Token}]
  source: github.com/langchain-ai/langchain-community, utilities/brave_search.py

- name: cerebras
  keys: [CEREBRAS_API_KEY]
  targets: [{to: api.cerebras.ai/v1}]
  source: github.com/vercel/ai, packages/cerebras/src/cerebras-provider.ts

- name: cohere
  keys: [COHERE_API_KEY, CO_API_KEY]
  targets: [{to: api.cohere.com}]
  source: PyPI cohere 7.4.0, client.py, environment.py and core/client_wrapper.py

- name: deepgram
  keys: [DEEPGRAM_API_KEY]
  targets:
    - {to: api.deepgram.com, header: Authorization, before: "Token "}
    - {to: agent.deepgram.com, header: Authorization, before: "Token "}
  source: PyPI deepgram-sdk 7.17.0, environment.py; github.com/vercel/ai, packages/deepgram/src/deepgram-provider.ts

- name: deepinfra
  keys: [DEEPINFRA_API_KEY]
  aliases: [DEEPINFRA_API_TOKEN]
  targets: [{to: api.deepinfra.com/v1}]
  source: github.com/vercel/ai, packages/deepinfra/src/deepinfra-provider.ts

- name: deepseek
  keys: [DEEPSEEK_API_KEY]
  servers: [DEEPSEEK_ANTHROPIC_API_BASE]
  targets: [{to: api.deepseek.com}]
  source: github.com/vercel/ai, packages/deepseek/src/deepseek-provider.ts

- name: elevenlabs
  keys: [ELEVENLABS_API_KEY]
  aliases: [ELEVEN_API_KEY]
  targets: [{to: api.elevenlabs.io, header: xi-api-key}]
  source: github.com/vercel/ai, packages/elevenlabs/src/elevenlabs-provider.ts

- name: exa
  keys: [EXA_API_KEY]
  targets: [{to: api.exa.ai, header: x-api-key}]
  source: github.com/exa-labs/exa-py, exa_py/api.py

- name: fal
  keys: [FAL_KEY]
  aliases: [FAL_API_KEY]
  servers: [FAL_RUN_HOST, FAL_QUEUE_RUN_HOST, FAL_AI_API_BASE, FAL_AI_QUEUE_API_BASE]
  targets:
    - {to: fal.run, header: Authorization, before: "Key "}
    - {to: queue.fal.run, header: Authorization, before: "Key "}
    - {to: rest.fal.ai, header: Authorization, before: "Key "}
  source: PyPI fal-client 1.0.3, auth.py and client.py; github.com/vercel/ai, packages/fal/src/fal-provider.ts

- name: firecrawl
  keys: [FIRECRAWL_API_KEY]
  targets: [{to: api.firecrawl.dev}]
  source: PyPI firecrawl-py 4.55.0, v2/client.py and v2/utils/http_client.py

- name: fireworks
  keys: [FIREWORKS_API_KEY]
  aliases: [FIREWORKS_AI_API_KEY]
  targets: [{to: api.fireworks.ai}]
  source: github.com/vercel/ai, packages/fireworks/src/fireworks-provider.ts

- name: gemini
  keys: [GEMINI_API_KEY]
  aliases: [GOOGLE_GENERATIVE_AI_API_KEY]
  shared: GOOGLE_API_KEY # Maps and Search use it too
  base: {variables: [GOOGLE_GEMINI_BASE_URL]}
  targets: [{to: generativelanguage.googleapis.com, header: x-goog-api-key}]
  bypasses:
    - {call: '\.aio\.live\.', advice: Gemini Live reaches the broker only with --proxy}
    - {call: '["'']@ai-sdk/google["'']', advice: "@ai-sdk/google reaches the broker only with --proxy"}
    - call: '["'']@google/genai[\s\S]*\.files\.upload\('
      unless: GOOGLE_GEMINI_BASE_URL
      even-proxy: true
      advice: uploads with @google/genai need --proxy, and `delete process.env.GOOGLE_GEMINI_BASE_URL` before the client is created
  source: PyPI google-genai 3.12.0, _api_client.py; github.com/vercel/ai, packages/google/src/google-provider.ts

- name: github
  keys: [GITHUB_TOKEN, GH_TOKEN]
  aliases: [GITHUB_PERSONAL_ACCESS_TOKEN, GITHUB_ACCESS_TOKEN, GITHUB_PAT]
  servers: [GITHUB_GRAPHQL_URL, GITHUB_ENTERPRISE_URL, GH_ENTERPRISE_URL]
  targets:
    - {to: api.github.com}
    - {to: github.com, basic: x-access-token}
    - {to: uploads.github.com}
  hosted: [{to: /api}, {basic: x-access-token}]
  pages: github.io
  git: true
  source: npm @octokit/rest 22.0.1, in its packages endpoint, auth-token and plugin-rest-endpoint-methods

- name: gitlab
  keys: [GITLAB_TOKEN]
  aliases: [GITLAB_PERSONAL_ACCESS_TOKEN, GITLAB_PRIVATE_TOKEN, GITLAB_ACCESS_TOKEN, GL_TOKEN]
  servers: [CI_SERVER_URL, CI_API_V4_URL]
  pages: gitlab.io
  targets: &gitlab
    - {to: gitlab.com/api/v4, header: PRIVATE-TOKEN}
    - {to: gitlab.com/api/graphql}
    - {to: gitlab.com, basic: oauth2, methods: [GET, POST]}
  hosted: *gitlab
  git: true
  source: PyPI python-gitlab 9.1.0, client.py; docs.gitlab.com/user/profile/personal_access_tokens

- name: groq
  keys: [GROQ_API_KEY]
  base: {variables: [GROQ_BASE_URL]} # not GROQ_API_BASE, in which LiteLLM and LangChain expect different paths
  targets: [{to: api.groq.com}]
  bypasses: [{call: '["'']@ai-sdk/groq["'']', advice: "@ai-sdk/groq reaches the broker only with --proxy"}]
  source: PyPI groq 1.7.0, _client.py

- name: huggingface
  keys: [HF_TOKEN]
  aliases: [HUGGING_FACE_HUB_TOKEN, HUGGINGFACEHUB_API_TOKEN, HUGGINGFACE_API_KEY]
  servers: [HF_INFERENCE_ENDPOINT]
  targets:
    - {to: huggingface.co}
    - {to: router.huggingface.co}
    - {to: datasets-server.huggingface.co}
    - {to: api-inference.huggingface.co}
    - {to: api.endpoints.huggingface.cloud/v2}
    - {to: endpoints.huggingface.co/api}
  source: PyPI huggingface-hub 2.8.0, constants.py and utils/_auth.py

- name: jina
  keys: [JINA_API_KEY]
  aliases: [JINA_AUTH_TOKEN]
  servers: [JINA_AI_API_BASE]
  targets:
    - {to: api.jina.ai}
    - {to: s.jina.ai}
    - {to: r.jina.ai}
  source: github.com/langchain-ai/langchain-community, embeddings/jina.py and utilities/jina_search.py; github.com/jina-ai/reader, README.md

- name: linear
  keys: [LINEAR_API_KEY]
  links: [LINEAR_URL]
  targets: [{to: api.linear.app/graphql, header: Authorization}]
  source: npm @linear/sdk 104.2.0, dist/index.mjs

- name: mistral
  keys: [MISTRAL_API_KEY]
  servers: [MISTRAL_AZURE_API_BASE]
  targets:
    - {to: api.mistral.ai/v1}
    - {to: api.mistral.ai/v2}
  source: PyPI mistralai 3.14.0, client/; github.com/vercel/ai, packages/mistral/src/mistral-provider.ts

- name: moonshot
  keys: [MOONSHOT_API_KEY]
  targets: [{to: api.moonshot.ai}]
  source: github.com/vercel/ai, packages/moonshotai/src/moonshotai-provider.ts

- name: notion
  keys: [NOTION_TOKEN]
  aliases: [NOTION_API_KEY, NOTION_INTEGRATION_TOKEN]
  links: [NOTION_URL]
  targets: [{to: api.notion.com/v1}]
  source: PyPI notion-client 3.1.0, client.py and constants.py

- name: openai
  keys: [OPENAI_API_KEY]
  base: {variables: [OPENAI_BASE_URL, OPENAI_API_BASE], path: /v1}
  targets: [{to: api.openai.com/v1}]
  bypasses:
    - call: from agents import [\s\S]*Runner|agents\.Runner|["']@openai/agents
      unless: tracing_disabled
      advice: the traces of the OpenAI Agents SDK reach the broker only with --proxy
  source: github.com/vercel/ai, packages/openai/src/openai-provider.ts

- name: openrouter
  keys: [OPENROUTER_API_KEY]
  aliases: [OPEN_ROUTER_API_KEY]
  targets: [{to: openrouter.ai/api/v1}]
  source: github.com/OpenRouterTeam/ai-sdk-provider, src/provider.ts

- name: perplexity
  keys: [PERPLEXITY_API_KEY]
  aliases: [PPLX_API_KEY, PERPLEXITYAI_API_KEY]
  targets: [{to: api.perplexity.ai}]
  source: github.com/vercel/ai, packages/perplexity/src/perplexity-provider.ts

- name: replicate
  keys: [REPLICATE_API_TOKEN]
  aliases: [REPLICATE_API_KEY]
  targets: [{to: api.replicate.com/v1}]
  source: github.com/vercel/ai, packages/replicate/src/replicate-provider.ts

- name: resend
  keys: [RESEND_API_KEY]
  targets: [{to: api.resend.com}]
  source: PyPI resend 2.61.2, __init__.py and request.py

- name: sendgrid
  keys: [SENDGRID_API_KEY]
  targets:
    - {to: api.sendgrid.com}
    - {to: api.eu.sendgrid.com}
  source: PyPI sendgrid 6.12.5, sendgrid.py and base_interface.py

- name: serpapi
  keys: [SERPAPI_API_KEY]
  aliases: [SERPAPI_KEY]
  targets: [{to: serpapi.com, query: api_key}]
  source: github.com/serpapi/serpapi-python, serpapi/http.py

- name: serper
  keys: [SERPER_API_KEY]
  targets: [{to: google.serper.dev, header: X-API-KEY}]
  source: github.com/langchain-ai/langchain-community, utilities/google_serper.py

- name: slack
  keys: [SLACK_BOT_TOKEN]
  aliases: [SLACK_TOKEN, SLACK_API_TOKEN]
  links: [SLACK_URL]
  targets: [{to: slack.com/api}]
  source: PyPI slack-sdk 3.53.0, web/base_client.py

- name: stripe
  keys: [STRIPE_API_KEY]
  aliases: [STRIPE_SECRET_KEY]
  links: [STRIPE_URL]
  targets:
    - {to: api.stripe.com/v1}
    - {to: api.stripe.com/v2}
    - {to: files.stripe.com/v1}
    - {to: connect.stripe.com/oauth}
    - {to: meter-events.stripe.com/v2}
  bypasses:
    - call: (?m)^\s*(from stripe\b|import (\w+, *)*stripe\s*(,|$))
      unless: ca_bundle_path
      even-proxy: true
      advice: Stripe's Python library needs --proxy, and `stripe.ca_bundle_path = os.environ["SSL_CERT_FILE"]` to trust it
  source: PyPI stripe 17.2.0, __init__.py and _oauth.py

- name: tavily
  keys: [TAVILY_API_KEY]
  targets: [{to: api.tavily.com}]
  source: PyPI tavily-python 0.8.5, tavily.py

- name: together
  keys: [TOGETHER_API_KEY]
  aliases: [TOGETHER_AI_API_KEY, TOGETHERAI_API_KEY]
  targets:
    - {to: api.together.ai}
    - {to: api.together.xyz}
  source: PyPI together 3.7.0, _client.py; github.com/vercel/ai, packages/togetherai/src/togetherai-provider.ts

- name: vercel-ai-gateway
  keys: [AI_GATEWAY_API_KEY]
  servers: [VERCEL_AI_GATEWAY_API_BASE]
  targets: [{to: ai-gateway.vercel.sh}]
  source: github.com/vercel/ai, packages/gateway/src/gateway-provider.ts

- name: voyage
  keys: [VOYAGE_API_KEY]
  aliases: [VOYAGEAI_API_KEY]
  targets: [{to: api.voyageai.com/v1}]
  source: github.com/vercel/ai, packages/voyage/src/voyage-provider.ts

- name: xai
  keys: [XAI_API_KEY]
  targets: [{to: api.x.ai/v1}]
  source: github.com/vercel/ai, packages/xai/src/xai-provider.ts
