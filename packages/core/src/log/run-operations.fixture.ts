import { type LogOperation, type LogUnderTest, openLogUnderTest, runOperation } from './log-operations.fixture.ts';

/* Child process that the model test kills. It runs the operations of one message, and acknowledges each. */

process.on('disconnect', () => process.exit(1));
process.once('message', (message: { readonly log: LogUnderTest; readonly operations: readonly LogOperation[] }) => {
  void openLogUnderTest(message.log).then(async ({ store }) => {
    for (const operation of message.operations) {
      await runOperation(store, operation);
      await new Promise((resolve) => process.send?.('acknowledged', resolve));
    }
    return undefined;
  });
});
