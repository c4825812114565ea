version: 1
interactions:
- request: {method: POST, uri: "https://api.openai.com/v1/chat/completions", headers: {}, body: null}
  response:
    status: {code: 200, message: OK}
    headers: {Content-Type: [application/json]}
    body: {string: '{"choices": [{"message": {"content": "recorded"}}]}'}
- request: {method: POST, uri: "https://google.serper.dev/search", headers: {}, body: null}
  response:
    status: {code: 200, message: OK}
    headers: {Content-Type: [application/json]}
    body: {string: '{"organic": [{"title": "recorded"}]}'}
