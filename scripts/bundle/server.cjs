// Runs a node of this checkout. Usage: node scripts/bundle/server.cjs --config FILE
require('./launch.cjs').launch('server');
