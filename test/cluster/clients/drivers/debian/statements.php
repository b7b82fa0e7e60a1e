<?php
// statements.php DSN: runs the requests of ../client.ts with PDO.

function run(PDO $db, string $ending, string ...$fields): array
{
    $values = [];
    if ($ending !== 'autocommit') $db->beginTransaction();
    foreach (array_chunk($fields, 2) as [$text, $id]) {
        $statement = $db->prepare(str_replace('$1', '?', $text));
        $statement->execute([$id]);
        $values[] = $statement->fetchColumn();
        // PDO frees the statement here, inside the transaction, as it does when an application's function returns.
        unset($statement);
    }
    if ($ending === 'commit') $db->commit();
    if ($ending === 'rollback') $db->rollBack();
    return $values;
}

echo PHP_VERSION, "\n";
$db = null;
while (($line = fgets(STDIN)) !== false) {
    try {
        $db ??= new PDO($argv[1]);
        echo implode("\t", ['ok', ...run($db, ...explode("\t", rtrim($line)))]), "\n";
    } catch (PDOException $error) {
        echo "error\t", strtr($error->getMessage(), "\n", ' '), "\n";
        // The error's trace refers to the connection too, and would keep its transaction open.
        $db = $error = null;
    }
}
