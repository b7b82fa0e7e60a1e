# Outside a transaction, the timeout has to last from one statement to the next.
class IndexPosts < ActiveRecord::Migration[7.2]
  disable_ddl_transaction!

  def up
    execute "set lock_timeout = '5min'"
    add_index :posts, :title, algorithm: :concurrently
    execute "insert into posts (title) select current_setting('lock_timeout') from gate"
  end
end
