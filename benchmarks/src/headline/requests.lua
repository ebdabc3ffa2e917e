-- A script for wrk. It sends the requests of a file in turn. Each line has a method, a path, a token and a body, with
-- tabs between them. The last line of the output has the requests, the errors and the microseconds of the run.
local requests = {}
local last = 0

function init(args)
  for line in io.lines(args[1]) do
    local method, path, token, body = line:match("([^\t]*)\t([^\t]*)\t([^\t]*)\t(.*)")
    requests[#requests + 1] = wrk.format(method, path, { ["X-Vault-Token"] = token }, body ~= "" and body or nil)
  end
end

function request()
  last = last % #requests + 1
  return requests[last]
end

function done(summary)
  local errors = 0
  for _, count in pairs(summary.errors) do
    errors = errors + count
  end
  io.write(string.format("%d %d %d\n", summary.requests, errors, summary.duration))
end
