import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;

/**
 * Stops the sink between a checkpoint and its commit, so that the test can kill the job there.
 *
 * <p>If the file "hold" exists, the next checkpoint with results renames it to "held-CHECKPOINT", and then blocks the thread that this
 * operator shares with the sink. Other threads complete the checkpoint, but the sink is never notified.
 */
final class HoldBeforeCommit extends AbstractStreamOperator<String> implements OneInputStreamOperator<String, String> {
    private final String directory;
    private boolean hasResults;

    HoldBeforeCommit(String directory) {
        this.directory = directory;
    }

    @Override
    public void processElement(StreamRecord<String> result) {
        hasResults = true;
        output.collect(result);
    }

    @Override
    public void prepareSnapshotPreBarrier(long checkpoint) throws Exception {
        Path request = Path.of(directory, "hold");
        if (hasResults && Files.exists(request)) {
            Files.move(request, request.resolveSibling("held-" + checkpoint));
            getContainingTask().getMailboxExecutorFactory().createExecutor(0).execute(() -> new CountDownLatch(1).await(), "hold");
        }
        hasResults = false;
    }
}
