// A child process that exits, hangs or echoes, as each request says.
process.on('message', ({ action }: { readonly action: string }) => {
  if (action === 'exit') process.exit(3);
  if (action !== 'hang') process.send?.(action);
});
